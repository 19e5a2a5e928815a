/** Reads the recordings of a cluster's nodes: from their files, and as they hand them out. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { assemble, recordingOf, rootsOf, type Trace } from '../../cluster/src/recording/index.ts'
import { BlockReader, readBlocks } from '../../runtime/src/recorder/format/reader.ts'
import type { Block, Committed } from '../../runtime/src/recorder/format/records.ts'
import { asOwner } from '../as-owner.fixture.ts'

const blockBytes = 1 << 20

function* blocksOf(data: string): Iterable<Block> {
  for (const node of ['n1', 'n2', 'n3']) {
    const bytes = readFileSync(join(data, node, 'detail.rec'))
    for (let at = 0; at < bytes.length; at += blockBytes) {
      // The node has not written this block yet.
      if (bytes.readInt32LE(at) === 0) continue
      yield new BlockReader(bytes.subarray(at, at + blockBytes))
    }
  }
}

/** The commits of a node since a moment. */
export function commitsOf(data: string, node: string, sinceMs: number): readonly Committed[] {
  return [...blocksOf(data)]
    .filter(block => block.node === node)
    .flatMap(block => [...block.entries()])
    .filter(entry => entry.kind === 'committed')
    .filter(({ atMs }) => atMs >= sinceMs)
}

export function tracesOf(data: string, name: string): readonly Trace[] {
  return tracesIn(blocksOf(data), name)
}

/** The stories that the nodes have copied out of the detail. */
export async function keptTraces(urls: readonly string[], name: string): Promise<readonly Trace[]> {
  const recordings = urls.map(async url => {
    const response = await asOwner(`${url}/admin/recording?file=kept`)
    return [...readBlocks(new Uint8Array(await response.arrayBuffer()))]
  })
  return tracesIn((await Promise.all(recordings)).flat(), name)
}

function tracesIn(blocks: Iterable<Block>, name: string): readonly Trace[] {
  const recording = recordingOf(blocks)
  return rootsOf(recording).flatMap(root => {
    const trace = assemble(recording, root)
    return trace.name.includes(name) ? [trace] : []
  })
}
