/**
 * A node's incarnation number (`life` and `lives` in messages and rows) increases when it loses its durable state. A vote is
 * stale once another voter knows of a later incarnation. From Michael, Ports, Sharma, Szekeres: Recovering Shared Objects
 * Without Stable Storage (DISC 2017).
 */
import { assert } from '@synod/runtime/protocol'

/** Node → its latest known incarnation number. A missing node is in its first incarnation. */
export type Incarnations = Readonly<Record<string, number>>

/** An incarnation is `<number>-<random>`. */
export function incarnationNumber(incarnation: string): number {
  const number = Number.parseInt(incarnation, 10)
  // This runs for every vote, so the message is built only on failure.
  if (!(number >= 0)) assert(false, `an incarnation starts with its number: ${JSON.stringify(incarnation)}`)
  return number
}

/** The later incarnation of each member. Returns `known` if nothing is new. */
export function mergeIncarnations(known: Incarnations, reported: Incarnations | undefined): Incarnations {
  let merged = known
  for (const [node, number] of Object.entries(reported ?? {})) {
    if ((merged[node] ?? -1) < number) merged = { ...merged, [node]: number }
  }
  return merged
}
