/** From links that were cut on the map to the faults that cut them. */
import type { FaultOrderInput } from '@synod/cli/overview'

type Link = readonly [string, string]

/** One partition if the cuts part the nodes into sides, as most do; otherwise one for each link. */
export function partitions(nodes: readonly string[], cut: readonly Link[]): readonly FaultOrderInput[] {
  const isCut = (one: string, other: string) =>
    cut.some(([a, b]) => (a === one && b === other) || (a === other && b === one))
  const sides = sidesOf(nodes, isCut)
  const isClean = sides.every(side => side.every(one => side.every(other => !isCut(one, other))))
  if (sides.length > 1 && isClean) return [{ kind: 'partition', sides }]
  return cut.map(([one, other]) => ({ kind: 'partition', sides: [[one], [other]] }))
}

/** The nodes that still reach each other, perhaps through others. */
function sidesOf(nodes: readonly string[], isCut: (one: string, other: string) => boolean): string[][] {
  const left = new Set(nodes)
  const sides: string[][] = []
  for (const first of nodes) {
    if (!left.delete(first)) continue
    const side = [first]
    for (const one of side) {
      for (const other of left) if (!isCut(one, other) && left.delete(other)) side.push(other)
    }
    sides.push(side)
  }
  return sides
}
