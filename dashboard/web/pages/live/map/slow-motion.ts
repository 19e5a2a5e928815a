/** A request in words and messages, slow enough to be followed by eye, and still in the order of its causes. */
import type { MessageMark } from '../../../../shared/request-trace/marks.ts'
import type { RequestTrace } from '../../../../shared/request-trace/request-trace.ts'

/** Milliseconds since the replay began. */
export interface Shown {
  readonly beginMs: number
  readonly lastsMs: number
}

/** A message on its way between two nodes. */
export interface Travel extends Shown {
  readonly id: number
  readonly from: string
  readonly to: string
  /** Of a message between members of one group. */
  readonly group?: string
  /** A word or two: `vote yes`. */
  readonly label?: string
}

/** Said until the next one begins. */
export interface Sentence extends Shown {
  readonly text: string
}

export interface Replay {
  readonly travels: readonly Travel[]
  readonly sentences: readonly Sentence[]
}

/** Every message is at least that long on its way. */
const minMs = 600
/** For each letter of a sentence. */
const readMs = 30
/** For the last sentence. */
const lastMs = 5_000
/** Time in which nothing travels, such as that of an `fsync`, is shown this many times longer, */
const maxStretched = 30
/** unless the whole request would then take more than this. */
const wholeMs = 6_000

type ReplayedMessage = Pick<
  MessageMark,
  'id' | 'type' | 'from' | 'to' | 'group' | 'label' | 'sentMs' | 'arrivedMs'
>

/** Of messages inside a group. */
const labels: Readonly<Record<string, string>> = {
  accept: 'write',
  accepted: 'durable',
  prepareOp: 'write',
  prepareOk: 'durable',
}

/** Messages inside a node, and those that did not arrive, are left out. */
export function slowMotion(messages: readonly ReplayedMessage[], lines: RequestTrace['lines']): Replay {
  const travels = messages.flatMap(
    ({ id, type, from, to, group, label = labels[type], sentMs, arrivedMs }) => {
      const ends = { from: nodeOf(from), to: nodeOf(to) }
      if (arrivedMs === undefined || ends.from === ends.to) return []
      return [{ id, ...ends, ...(group && { group }), ...(label && { label }), sentMs, arrivedMs }]
    },
  )
  if (travels.length === 0) return { travels: [], sentences: [] }
  // Of sentences that begin together, one can be read.
  const said = lines.filter(({ atMs }, place) => lines[place + 1]?.atMs !== atMs)
  const shown = shownMoments([
    ...travels.map(({ sentMs, arrivedMs }) => ({ fromMs: sentMs, toMs: arrivedMs, minMs })),
    ...said.map(({ atMs, text }, place) => ({
      fromMs: atMs,
      toMs: said[place + 1]?.atMs ?? atMs,
      minMs: place === said.length - 1 ? 0 : text.length * readMs,
    })),
  ])
  const between = (fromMs: number, toMs: number): Shown => {
    const beginMs = shown.get(fromMs) ?? 0
    return { beginMs, lastsMs: (shown.get(toMs) ?? 0) - beginMs }
  }
  return {
    travels: travels.map(({ sentMs, arrivedMs, ...ends }) => ({ ...ends, ...between(sentMs, arrivedMs) })),
    sentences: said.map(({ atMs, text }, place) => {
      const next = said[place + 1]
      return { text, ...between(atMs, next?.atMs ?? atMs), ...(next === undefined && { lastsMs: lastMs }) }
    }),
  }
}

interface Part {
  readonly fromMs: number
  readonly toMs: number
  /** The part is shown at least as long. */
  readonly minMs: number
}

/** For each moment, when it is shown: a part that would be too short puts off all that came after its end. */
function shownMoments(parts: readonly Part[]): ReadonlyMap<number, number> {
  const moments = [...new Set(parts.flatMap(({ fromMs, toMs }) => [fromMs, toMs]))].sort(
    (one, other) => one - other,
  )
  const [firstMs = 0] = moments
  const stretch = Math.min(maxStretched, wholeMs / Math.max(1, (moments.at(-1) ?? 0) - firstMs))
  const shown = new Map(moments.map(atMs => [atMs, (atMs - firstMs) * stretch]))
  for (const { fromMs, toMs, minMs } of parts.toSorted((one, other) => one.toMs - other.toMs)) {
    const missingMs = minMs - (shown.get(toMs) ?? 0) + (shown.get(fromMs) ?? 0)
    if (missingMs <= 0) continue
    for (const atMs of moments) if (atMs >= toMs) shown.set(atMs, (shown.get(atMs) ?? 0) + missingMs)
  }
  return shown
}

/** Of a lane: `n1 orders.0`. */
function nodeOf(lane: string): string {
  return lane.slice(0, lane.indexOf(' '))
}
