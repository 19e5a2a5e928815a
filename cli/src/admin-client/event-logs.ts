/** Fetches the event logs of all nodes and the launcher. */

import { keyOf } from '@synod/cluster/recording/event-log/notes.ts'
import type { Block } from '@synod/runtime/recording'
import { fetchLauncherEventLog, fetchRecordings } from './fetch-recordings.ts'
import type { FoundCluster } from './find-cluster.ts'

export async function fetchEventLogs(found: FoundCluster, fromMs: number): Promise<Block[]> {
  const [launcher, nodes] = await Promise.all([
    fetchLauncherEventLog(found, fromMs),
    fetchRecordings(found, () => ({ file: 'tape', fromMs })),
  ])
  // Loaded on demand, because other commands read no recording.
  const { readBlocks } = await import('@synod/runtime/recording')
  const logs = [launcher, ...nodes.map(({ bytes }) => bytes)]
  return logs.flatMap(log => (log === undefined ? [] : [...readBlocks(log)]))
}

/** Merges the blocks of successive polls, since a dead node cannot be polled again. Drops those that are too old. */
export function newestBlocks(blocks: readonly Block[], fromMs: number): Block[] {
  const newest = new Map<string, Block>()
  const last = new Map<string, number>()
  for (const block of blocks) {
    newest.set(keyOf(block), block)
    last.set(block.process, Math.max(last.get(block.process) ?? 0, block.sequence))
  }
  return [...newest.values()].filter(({ process, sequence, beganMs }) => {
    return beganMs >= fromMs || last.get(process) === sequence
  })
}
