/** From the choices in the sentence to the fault that they order. Pure. */
import type { FaultOrderInput } from '@synod/cli/overview'

/** In the order of the page. */
export const kinds = {
  kill: 'kill',
  pause: 'pause',
  'slow-disk': 'slow disk',
  partition: 'partition',
  drop: 'drop',
  delay: 'delay',
  duplicate: 'duplicate',
  reorder: 'reorder',
  crash: 'crash point',
} as const
export type FaultDraftKind = keyof typeof kinds

export const isKind = (name: unknown): name is FaultDraftKind =>
  typeof name === 'string' && Object.hasOwn(kinds, name)

/** Needs messages between nodes. */
export const isBetweenNodes = (kind: FaultDraftKind): boolean =>
  ['partition', 'drop', 'delay', 'duplicate', 'reorder'].includes(kind)

type Crash = Extract<FaultOrderInput, { kind: 'crash' }>

/** The choices of all sentences together, so that a choice stays when the sentence changes. */
export interface Draft {
  readonly node: string
  /** The nodes to cut off, with commas between them. */
  readonly side: string
  /** Empty: all others. */
  readonly other: string
  readonly direction: 'both' | 'deaf' | 'mute'
  /** Empty: any node, like `to`, or any type. */
  readonly from: string
  readonly to: string
  readonly type: string
  readonly percent: number
  /** As typed. */
  readonly diskMs: string
  readonly minMs: string
  readonly maxMs: string
  /** 0: until it is undone. */
  readonly seconds: number
  readonly handled: string
  readonly count: number
  readonly step: NonNullable<Crash['when']>
  readonly group: string
  readonly restart: 'yes' | 'no'
}

/** `nodes`: in their order. */
export function firstDraft(nodes: readonly string[]): Draft {
  const [first = ''] = nodes
  const last = nodes.at(-1) ?? first
  return {
    node: first,
    side: last,
    other: '',
    direction: 'both',
    from: '',
    to: last,
    type: '',
    percent: 20,
    diskMs: '40',
    minMs: '50',
    maxMs: '70',
    seconds: 30,
    handled: 'vote',
    count: 1,
    step: 'before',
    group: '',
    restart: 'no',
  }
}

/** The limits of the launcher. */
const slowestDiskMs = 60_000
const longestDelayMs = 600_000

/** Why a number that was typed cannot be used, by the name of the choice. */
export function problemsOf({ diskMs, minMs, maxMs }: Draft): Partial<Record<keyof Draft, string>> {
  const disk = flawOf(diskMs, 0, slowestDiskMs)
  const min = flawOf(minMs, 0, longestDelayMs)
  const max = flawOf(maxMs, min === undefined ? Number(minMs) : 0, longestDelayMs)
  return {
    ...(disk && { diskMs: disk }),
    ...(min && { minMs: min }),
    ...(max && { maxMs: max }),
  }
}

function flawOf(text: string, min: number, max: number): string | undefined {
  const isFit = /^\d+$/.test(text.trim()) && Number(text) >= min && Number(text) <= max
  return isFit ? undefined : `an integer from ${min} to ${max}`
}

/** Undefined while a number is wrong. */
export function orderOf(
  kind: FaultDraftKind,
  draft: Draft,
  nodes: readonly string[],
): FaultOrderInput | undefined {
  const problems = problemsOf(draft)
  const { node, seconds } = draft
  const lasting = seconds === 0 ? {} : { durationMs: seconds * 1_000 }
  switch (kind) {
    case 'kill':
    case 'pause':
      return { kind, node }
    case 'slow-disk':
      return problems.diskMs === undefined
        ? { kind, node, delayMs: Number(draft.diskMs), ...lasting }
        : undefined
    case 'partition':
      return { kind, ...sidesOf(draft, nodes), ...lasting }
    case 'crash':
      return crashOf(draft)
    case 'delay': {
      if (problems.minMs !== undefined || problems.maxMs !== undefined) return undefined
      const [delayMs, maxMs] = [Number(draft.minMs), Number(draft.maxMs)]
      const jitter = maxMs > delayMs ? { jitterMs: maxMs - delayMs } : {}
      return { kind, delayMs, ...jitter, ...messagesOf(draft), ...lasting }
    }
    default:
      return { kind, ...messagesOf(draft), ...share(draft), ...lasting }
  }
}

function sidesOf({ side, other, direction }: Draft, nodes: readonly string[]) {
  const cut = side.split(',')
  const others = other === '' ? nodes.filter(node => !cut.includes(node)) : [other]
  const sides = direction === 'deaf' ? [others, cut] : [cut, others]
  return { sides, ...(direction === 'both' ? {} : { oneWay: true }) }
}

function messagesOf({ from, to, type }: Draft) {
  return {
    ...(type !== '' && { messageType: type }),
    ...(from !== '' && { from }),
    ...(to !== '' && { to }),
  }
}

const share = ({ percent }: Draft) => (percent === 100 ? {} : { probability: percent / 100 })

function crashOf({ node, handled, count, step, group, restart }: Draft): Crash {
  return {
    kind: 'crash',
    node,
    messageType: handled,
    ...(count > 1 && { count }),
    ...(step !== 'before' && { when: step }),
    ...(group !== '' && { group }),
    ...(restart === 'yes' && { restart: true }),
  }
}

/** Which nodes can be cut off together: any one, or any two that leave at least as many. */
export function sidesIn(nodes: readonly string[]): readonly string[] {
  const pairs = nodes.flatMap((one, place) => nodes.slice(place + 1).map(other => `${one},${other}`))
  return nodes.length < 4 ? nodes : [...nodes, ...pairs]
}
