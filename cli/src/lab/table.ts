/** The table of a lesson: what each protocol costs, and the worst that can happen to it. */
import { hasFaults, isBrief, type Lesson, type Protocol } from './lesson.ts'
import { stepsText } from './step-text.ts'
import { type Costs, costs, judge, type Verdict } from './verdict.ts'

export interface Row {
  /** The protocol's key in the lesson, or the name of a file. */
  readonly name: string
  readonly protocol: Protocol
  readonly costs: Costs
  readonly verdicts: Readonly<Record<string, Verdict>>
  /** The longest time for which a purchase held something back, while the shop was away for 20 s. */
  readonly heldMs: number | undefined
}

/** Throws `Unfit` if the protocol does not work at all. */
export function rowOf(lesson: Lesson, name: string, protocol: Protocol): Row {
  const { type } = protocol
  const cost = costs(lesson, type)
  const judged = Object.entries(lesson.troubles).map(([key, trouble]) => [key, judge(lesson, type, trouble)])
  const held = lesson.overTime?.(type, 'shop').purchases.map(({ heldMs = 0 }) => heldMs)
  return {
    name,
    protocol,
    costs: cost,
    verdicts: Object.fromEntries(judged),
    heldMs: held && Math.max(...held),
  }
}

/** `✓ all 21 states`, `✕ partial commit, in 9 steps`. Brief: `✕ in 9 steps`. */
function verdictText({ result, bound, states, harm }: Verdict, brief: boolean): string {
  if (harm !== undefined) return `✕ ${brief ? '' : `${harm.words}, `}in ${stepsText(harm.steps)}`
  if (result === 'inconclusive') return `? inconclusive: ${bound}`
  if (result === 'bounded') return `(✓) up to ${bound}`
  return `✓ all ${states.toLocaleString('en')} states`
}

export interface Column {
  readonly title: string
  readonly right?: true
  readonly value: (row: Row) => string
}

const held: Column = {
  title: 'longest lock',
  right: true,
  value: ({ heldMs = 0 }) => `${(heldMs / 1_000).toFixed(1)} s`,
}

const costColumns: readonly Column[] = [
  { title: 'messages', right: true, value: ({ costs: { messages } }) => String(messages) },
  { title: 'disk writes', right: true, value: ({ costs: { diskWrites } }) => String(diskWrites) },
  { title: 'hops', right: true, value: ({ costs: { hops } }) => String(hops) },
]

/** As the command line and docs/tutorial/lab.md print it. */
export function columnsOf(lesson: Lesson): readonly Column[] {
  const brief = isBrief(lesson)
  return [
    { title: '', value: ({ protocol }) => protocol.title },
    ...(hasFaults(lesson) ? costColumns : []),
    ...Object.entries(lesson.troubles).map(([key, { title, term = title }]) => ({
      title: brief ? term : title,
      value: ({ verdicts }: Row) => (verdicts[key] === undefined ? '' : verdictText(verdicts[key], brief)),
    })),
    ...(lesson.overTime === undefined ? [] : [held]),
  ]
}
