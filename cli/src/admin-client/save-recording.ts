/** Writes the recordings of all nodes into one file (runtime/src/recorder/README.md). */
import { closeSync, openSync, renameSync, rmSync, writeSync } from 'node:fs'
import { readBlocks } from '@synod/runtime/recording'
import { fetchLauncherEventLog, fetchRecordings } from './fetch-recordings.ts'
import type { FoundCluster } from './find-cluster.ts'

export interface SavedRecording {
  readonly bytes: number
  readonly nodes: readonly string[]
  readonly missing: readonly string[]
  /** By node: the oldest of its detail, if that is younger than the time asked for. */
  readonly shortened: Readonly<Record<string, number>>
}

/** What is kept, and the list of requests, go back further than the detail. */
const files = ['tape', 'requests', 'kept', 'detail'] as const

/** The file appears when it is complete. `change` is applied to each block, and `more` blocks follow. */
export async function saveRecording(
  found: FoundCluster,
  path: string,
  fromMs: number,
  change: (block: Uint8Array) => Uint8Array,
  more: readonly Uint8Array[] = [],
): Promise<SavedRecording> {
  const part = `${path}.part`
  const out = openSync(part, 'w', 0o600)
  let bytes = 0
  const write = (blocks: Uint8Array) => {
    for (const { source } of readBlocks(blocks)) bytes += writeSync(out, change(source))
  }
  const shortened: Record<string, number> = {}
  const missing = new Set<string>()
  try {
    const own = await fetchLauncherEventLog(found, fromMs)
    if (own !== undefined) write(own)
    // One kind after the other, so that at most one file of each node is in memory.
    for (const file of files) {
      for (const { id, bytes: blocks } of await fetchRecordings(found, () => ({ file, fromMs }))) {
        if (blocks === undefined) missing.add(id)
        else write(blocks)
        const oldestMs = file === 'detail' && blocks !== undefined ? beganMs(blocks) : 0
        if (oldestMs > fromMs) shortened[id] = oldestMs
      }
    }
    for (const block of more) bytes += writeSync(out, block)
    closeSync(out)
    renameSync(part, path)
  } catch (error) {
    rmSync(part, { force: true })
    throw error
  }
  const nodes = found.nodes.map(({ id }) => id).filter(id => !missing.has(id))
  return { bytes, nodes, missing: [...missing], shortened }
}

function beganMs(blocks: Uint8Array): number {
  for (const block of readBlocks(blocks)) return block.beganMs
  return 0
}
