import { partitionPoint } from '@synod/runtime/protocol'

/**
 * Keys in order (UTF-16 code units), so that scans need not sort everything each time. They lie in blocks of at most
 * 128 keys, so that an insertion shifts only one small array. Plain data, which survives `structuredClone`.
 */
const blockLimit = 128

export interface SortedKeys {
  /** The blocks are in order. Each is sorted, and none is empty. */
  readonly blocks: string[][]
  /** Changes with every insertion and removal, so that a running scan knows that it must find its place again. */
  version: number
}

export function sortedKeys(keys: Iterable<string> = []): SortedKeys {
  // Without a comparison function, `sort` orders by code units, in half the time.
  const all = [...keys].sort()
  const blocks: string[][] = []
  for (let at = 0; at < all.length; at += blockLimit / 2) blocks.push(all.slice(at, at + blockLimit / 2))
  return { blocks, version: 0 }
}

/** Inserts a key, and returns true, unless it is already there. */
export function insertKey(keys: SortedKeys, key: string): boolean {
  keys.version++
  const at = Math.max(0, blockOf(keys.blocks, key))
  const block = keys.blocks[at]
  if (block === undefined) {
    keys.blocks.push([key])
    return true
  }
  const position = positionIn(block, key)
  if (block[position] === key) return false
  block.splice(position, 0, key)
  if (block.length > blockLimit) keys.blocks.splice(at + 1, 0, block.splice(blockLimit / 2))
  return true
}

/** Returns whether the key was there. */
export function removeKey(keys: SortedKeys, key: string): boolean {
  const at = blockOf(keys.blocks, key)
  const block = keys.blocks[at]
  if (block === undefined) return false
  const position = positionIn(block, key)
  if (block[position] !== key) return false
  keys.version++
  block.splice(position, 1)
  if (block.length === 0) keys.blocks.splice(at, 1)
  return true
}

export function hasKey(keys: SortedKeys, key: string): boolean {
  return keyAfter(keys, key, true) === key
}

/**
 * The keys up to `to`, or up to the end. Keys may come and go during the scan; it continues after the last key that it
 * returned.
 */
export function* keysBetween(keys: SortedKeys, from: string, to?: string): Generator<string> {
  let at = Math.max(0, blockOf(keys.blocks, from))
  let position = positionIn(keys.blocks[at] ?? [], from)
  let version = keys.version
  for (;;) {
    const block = keys.blocks[at]
    if (block === undefined) return
    const key = block[position]
    if (key === undefined) {
      at++
      position = 0
      continue
    }
    if (to !== undefined && key >= to) return
    yield key
    position++
    if (version !== keys.version) {
      version = keys.version
      at = Math.max(0, blockOf(keys.blocks, key))
      position = positionAfter(keys.blocks[at] ?? [], key)
    }
  }
}

export function copyKeys({ blocks, version }: SortedKeys): SortedKeys {
  return { blocks: blocks.map(block => [...block]), version }
}

/** The lowest key above `key`, or `key` itself if `isIncluded`. */
export function keyAfter({ blocks }: SortedKeys, key: string, isIncluded: boolean): string | undefined {
  const at = Math.max(0, blockOf(blocks, key))
  const block = blocks[at] ?? []
  return block[isIncluded ? positionIn(block, key) : positionAfter(block, key)] ?? blocks[at + 1]?.[0]
}

/** The highest key below `key`, or the highest of all. */
export function keyBefore({ blocks }: SortedKeys, key: string | undefined): string | undefined {
  if (key === undefined) return blocks.at(-1)?.at(-1)
  const at = blockOf(blocks, key)
  const block = blocks[at] ?? []
  return block[positionIn(block, key) - 1] ?? blocks[at - 1]?.at(-1)
}

/** The last block whose first key is not above `key`, or -1 if there is none. */
function blockOf(blocks: readonly string[][], key: string): number {
  return (
    partitionPoint(blocks.length, at => {
      const first = blocks[at]?.[0]
      return first !== undefined && first <= key
    }) - 1
  )
}

/** The position of `key`, or the position where it would be inserted. */
export function positionIn(block: readonly string[], key: string): number {
  return partitionPoint(block.length, at => (block[at] as string) < key)
}

function positionAfter(block: readonly string[], key: string): number {
  const position = positionIn(block, key)
  return block[position] === key ? position + 1 : position
}
