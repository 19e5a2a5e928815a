/** [TB22] Merges the range checks of a shared commit, so that each group locks and evaluates one check instead of one per call. */
import { mayChange, type Operation, type RangeRead, transactionLimits } from '@synod/actors'
import { getOrCreate } from '@synod/runtime/protocol'
import { actorIn } from '../model/actors/keys.ts'

export interface MergedRanges {
  readonly operations: readonly Operation[]
  /** For each of the original operations, the position of the one that stands for it. */
  readonly positions: readonly number[]
}

interface Share {
  /** Of the group's first range check. */
  position?: number
  readonly ranges: RangeRead[]
  readonly writes: { readonly type: string | undefined; readonly operation: Operation }[]
}

/**
 * The first range check of each group takes the ranges of the later ones, whose keys only select the group. That moves a range
 * ahead of other writes, so the result is undefined if one of those may change it (TX59), or if a check would have too many ranges.
 */
export function mergeRanges(
  original: readonly Operation[],
  groupOf: (row: string) => unknown = () => undefined,
): MergedRanges | undefined {
  const shares = new Map<unknown, Share>()
  const operations: Operation[] = []
  const positions: number[] = []
  for (const operation of original) {
    const group = groupOf(operation.key)
    const share = getOrCreate(shares, group, () => ({ ranges: [], writes: [] }))
    if (operation.op === 'check' && operation.ranges !== undefined) {
      if (operation.ranges.some(range => isChanged(range, share))) return undefined
      if (share.ranges.push(...operation.ranges) > transactionLimits.ranges) return undefined
      share.position ??= operations.push({ ...operation, ranges: share.ranges }) - 1
      positions.push(share.position)
      continue
    }
    if (operation.op !== 'check') share.writes.push({ type: actorIn(operation.key)?.type, operation })
    positions.push(operations.push(operation) - 1)
  }
  return { operations, positions }
}

function isChanged(range: RangeRead, { writes }: Share): boolean {
  return writes.some(
    ({ type, operation }) =>
      type === range.type &&
      mayChange('indexLabels' in operation ? operation.indexLabels : undefined, range.index, range),
  )
}
