/** Counts the requests that were in flight on a node when it crashed. No sample has them, because they never ended. */
import type { BlockReader } from '@synod/cli/edge'
import type { Cluster } from '../cluster/cluster.ts'
import { recordedBy } from '../cluster/recorded.ts'
import { createYielder } from '../traces/yield.ts'

/** Older requests have timed out. */
const maxRequestMs = 10_000

/** Undefined while the node's recording cannot be read. */
export async function readInterrupted(cluster: Cluster, node: string, atMs: number) {
  const recorded = await recordedBy(cluster, node)
  // The size is not limited, because a busy node has the most requests in flight, and each crash is read once.
  const span = { node, fromMs: atMs - maxRequestMs, toMs: atMs }
  const { blocks, missing } = await recorded.blocks(span, Number.POSITIVE_INFINITY)
  const own = blocks.filter(block => block.node === node)
  return missing.length > 0 ? undefined : interruptedIn(own, atMs)
}

type Block = Pick<BlockReader, 'process' | 'beganMs' | 'entries'>

export async function interruptedIn(blocks: readonly Block[], atMs: number): Promise<number> {
  const byTime = blocks.toSorted((one, other) => one.beganMs - other.beganMs)
  const crashed = byTime.findLast(({ beganMs }) => beganMs <= atMs)?.process
  const [causes, ended] = [new Set<number>(), new Set<number>()]
  const yieldIfDue = createYielder()
  for (const block of blocks.filter(({ process }) => process === crashed)) {
    for (const entry of block.entries()) {
      if (entry.kind === 'handled' || entry.kind === 'request') ended.add(entry.event)
      if (entry.kind !== 'handled' || entry.atMs < atMs - maxRequestMs) continue
      // Synod's own polls also have no sender, but no request has caused them.
      if (entry.from === '' && entry.cause > 0) causes.add(entry.cause)
    }
    await yieldIfDue()
  }
  return [...causes].filter(cause => !ended.has(cause)).length
}
