/**
 * The lives of a node: how often it has lost its memory. A vote from an earlier life does not count once another voter
 * knows of a later one, because its voter may know less now. From Michael, Ports, Sharma, Szekeres: Recovering Shared
 * Objects Without Stable Storage (DISC 2017).
 */
import { assert } from '@synod/runtime/protocol'

/** Node → the latest life that is known. A missing node has its first life. */
export type Lives = Readonly<Record<string, number>>

/** The life of an incarnation `<counter>-<random>`. */
export function lifeOf(incarnation: string): number {
  const life = Number.parseInt(incarnation, 10)
  // Every vote passes here, so the text is created only when it is needed.
  if (!(life >= 0)) assert(false, `an incarnation starts with its number: ${JSON.stringify(incarnation)}`)
  return life
}

/** The later life of each member. Returns the same object if nothing is new. */
export function mergeLives(known: Lives, told: Lives | undefined): Lives {
  let merged = known
  for (const [node, life] of Object.entries(told ?? {})) {
    if ((merged[node] ?? -1) < life) merged = { ...merged, [node]: life }
  }
  return merged
}
