/** The phases of a transaction in each of its groups, as the story of a transaction shows them. */
import type { Choice } from '../choices.ts'
import { groupOf, transactionKey } from '../names.ts'
import type { Recording } from '../recording.ts'
import type { RequestRecords } from './request-records.ts'

export interface Phase {
  /** `session:sequence` */
  readonly transaction: string
  readonly group: string
  readonly role: 'coordinates' | 'takes part'
  /**
   * `preparing`, `deciding`, or a step of the log that lasts: `prepared` (it holds its locks until it hears the
   * decision), `committed`, `aborted`, `refused`.
   */
  readonly name: string
  readonly fromMs: number
  readonly toMs: number
}

/** The transaction arrives: at first, or for another attempt, or only once more. */
const asked = 'asked'

interface Mark {
  readonly name: string
  readonly atMs: number
}

/** In the order of time; first the groups that began first. */
export function phasesOf(
  recording: Recording,
  story: RequestRecords,
  choices: readonly Choice[],
): readonly Phase[] {
  const marks = new Map<
    string,
    { readonly key: readonly [string, string]; isCoordinator: boolean; list: Mark[] }
  >()
  const groupOfMarks = (transaction: string, group: string) => {
    const name = `${transaction} ${group}`
    const known = marks.get(name) ?? { key: [transaction, group] as const, isCoordinator: false, list: [] }
    marks.set(name, known)
    return known
  }
  for (const event of story.events) {
    const transaction = transactionKey(event.subject)
    if (transaction === undefined || !(event.type === 'submit' || event.type === 'prepare')) continue
    const of = groupOfMarks(transaction, groupOf(event.actor))
    of.isCoordinator ||= event.type === 'submit'
    of.list.push({ name: asked, atMs: recording.at(event) })
  }
  for (const { transaction, group, step, beganMs, chosenMs, appliedMs } of choices) {
    const of = groupOfMarks(transaction, group)
    const decides = of.isCoordinator && lasting.has(step)
    if (decides) of.list.push({ name: 'deciding', atMs: beganMs })
    const isOver = step === 'aborted' && of.list.some(({ name }) => name === 'refused')
    // Others learn that it has committed when the coordinator has applied the slot.
    const atMs = decides && step === 'committed' ? chosenMs : appliedMs
    if (!isOver) of.list.push({ name: lasting.has(step) ? step : 'preparing', atMs })
  }
  const writtenMs = choices.flatMap(({ disks }) => disks.map(({ toMs }) => toMs))
  const endMs = Math.max(story.endedMs, ...choices.map(({ appliedMs }) => appliedMs), ...writtenMs)
  return [...marks.values()].flatMap(({ key: [transaction, group], isCoordinator, list }) => {
    const role = isCoordinator ? 'coordinates' : 'takes part'
    return joined(list, endMs).map(phase => ({ transaction, group, role, ...phase }) as const)
  })
}

/** The other steps of a log, such as `locked`, leave the transaction where it was. */
const lasting: ReadonlySet<string> = new Set(['prepared', 'committed', 'aborted', 'refused'])

/** Each phase lasts until the next begins; equal ones in a row are one. */
function joined(marks: readonly Mark[], endMs: number) {
  const begins: Mark[] = []
  for (const mark of [...marks].sort((one, other) => one.atMs - other.atMs)) {
    const last = begins.at(-1)?.name
    const isNews = mark.name !== asked || last === undefined || last === 'aborted'
    const name = mark.name === asked ? 'preparing' : mark.name
    if (isNews && name !== last) begins.push({ name, atMs: mark.atMs })
  }
  return begins.map(({ name, atMs }, index) => ({
    name,
    fromMs: atMs,
    toMs: Math.max(atMs, begins[index + 1]?.atMs ?? endMs),
  }))
}
