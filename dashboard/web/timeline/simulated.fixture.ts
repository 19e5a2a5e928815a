/** Recordings of simulated runs, opened as `cluster open` does. */
import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { savedBlocks } from '@synod/cli'
import { clusterProgram } from '@synod/cli/edge'
import { entriesOf } from '@synod/cluster/recording'
import { Cluster } from '../../server/cluster/cluster.ts'
import { SavedRecording } from '../../server/saved/saved-recording.ts'
import { sourcesOf } from '../../server/sources.ts'

export async function simulated(suite: string, seed: number) {
  const folder = mkdtempSync(join(tmpdir(), 'synod-simulated-'))
  try {
    const file = join(folder, `${suite}-${seed}.rec`)
    const args = ['sim', '--suite', suite, '--seed', String(seed), '--record', file]
    await promisify(execFile)(process.execPath, [clusterProgram, ...args])
    return await opened(file)
  } finally {
    rmSync(folder, { recursive: true })
  }
}

export async function opened(file: string) {
  const saved = new SavedRecording(file)
  const cluster = new Cluster({ launcher: undefined, nodes: await saved.serve() }, () => 'token', saved)
  const { entries, clocks } = entriesOf(savedBlocks(file))
  const { fromMs, toMs } = saved
  return { sources: sourcesOf(cluster), fromMs, toMs, entries: [...entries], clocks }
}
