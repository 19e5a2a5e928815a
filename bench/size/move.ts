/** Moves a shard out of a large group, under writes. It uses a cluster, because an application has fixed partitions. */

import { createWriteStream, rmSync } from 'node:fs'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { encode } from '@synod/runtime/protocol'
import { backupOf } from '../../cli/src/export/export.fixture.ts'
import { encodeFrame } from '../../cluster/src/backup/format.ts'
import { asOwner } from '../../test/as-owner.fixture.ts'
import { count } from '../figures/figure.ts'
import { percentile, type Value } from '../figures/value.ts'
import { scratchFolder } from '../harness/cleanup.ts'
import { residentBytes } from '../harness/stable-memory.ts'
import { type SynodCluster, startSynod } from '../harness/synod-cluster.ts'
import { waitFor } from '../harness/wait.ts'
import { accountKey, accountState } from './accounts.ts'
import { secondsOf, timeoutMs } from './cluster.ts'
import { peakRss } from './parts.ts'

const shards = 16
const rowsPerFrame = 1_000
const writePauseMs = 20
const retryMs = 10_000
const sampledRows = 2_000

export async function benchMove(rows: number, heapMb: number): Promise<Value[]> {
  const restore = join(scratchFolder('move'), 'seed.synod')
  await pipeline(seedFrames(rows), createWriteStream(restore))
  const config = { shop: false, keyspaces: { kv: { shards, groups: 1 } } }
  const cluster = await startSynod({ config, restore, heapMb, timeoutMs })
  try {
    rmSync(restore)
    const [seconds, latenciesMs] = await waitFor('the move', timeoutMs, () => tryMove(cluster), retryMs)
    for (let at = 0; at < latenciesMs.length; at++) await requireValue(cluster, `written${at}`, at)
    for (let at = 0; at < rows; at += rows / sampledRows)
      await requireValue(cluster, accountKey(at), accountState(at))
    const peaks = cluster.nodes.map(({ id, pid }) => {
      const bytes = residentBytes(pid, 'VmHWM')
      if (bytes === undefined) throw new Error(`cannot read the peak RSS of ${id}; it may have exited`)
      return bytes
    })
    return [
      { what: `moving 1/${shards} of ${count(rows)} keys`, ours: seconds, unit: 's' },
      { what: 'a put during the move, p99', ours: percentile(latenciesMs, 0.99), unit: 'ms' },
      { what: 'a put during the move, max', ours: percentile(latenciesMs, 1), unit: 'ms' },
      peakRss('after the move', { peakRssBytes: Math.max(...peaks) }),
    ]
  } finally {
    await cluster.stop()
  }
}

/** Undefined if the restored group rejects the move, because it has no leader or no shard sizes yet. */
async function tryMove(cluster: SynodCluster): Promise<[seconds: number, latenciesMs: number[]] | undefined> {
  let isMoving = true
  const move = secondsOf(() => cluster.command('move', 'kv.1', 'new'))
    .catch((error: unknown) => {
      if (!/(still computing|has no leader).*no changes were applied/.test(String(error))) throw error
      return undefined
    })
    .finally(() => {
      isMoving = false
    })
  const [seconds, latenciesMs] = await Promise.all([move, writeWhile(cluster, () => isMoving)])
  return seconds === undefined ? undefined : [seconds, latenciesMs]
}

function* seedFrames(rows: number): Generator<Uint8Array> {
  for (const frame of backupOf({ kv: {} })) {
    for (let from = 0; frame.type === 'end' && from < rows; from += rowsPerFrame) {
      const entries = Array.from({ length: rowsPerFrame }, (_, at) => [
        'v/',
        `kv/${accountKey(from + at)}`,
        { value: accountState(from + at), version: 1 },
      ])
      yield encodeFrame({ type: 'entries', group: 'kv.0', entries: encode(entries) })
    }
    yield encodeFrame(frame)
  }
}

/** Returns the latency of each put, in milliseconds. */
async function writeWhile(cluster: SynodCluster, isRunning: () => boolean): Promise<number[]> {
  const latenciesMs: number[] = []
  for (let at = 0; isRunning(); at++) {
    const put = { method: 'PUT', body: String(at), headers: { 'Content-Type': 'application/json' } }
    latenciesMs.push(1_000 * (await secondsOf(() => request(cluster, `written${at}`, put))))
    await sleep(writePauseMs)
  }
  return latenciesMs
}

async function requireValue(cluster: SynodCluster, key: string, expected: unknown): Promise<void> {
  const found = JSON.stringify(((await request(cluster, key)) as { value: unknown }).value)
  if (found !== JSON.stringify(expected)) throw new Error(`${key} has a wrong value after the move: ${found}`)
}

/** Retries while the key is unavailable, for up to two minutes. */
async function request({ nodes }: SynodCluster, key: string, init: RequestInit = {}): Promise<unknown> {
  for (const signal = AbortSignal.timeout(120_000); ; await sleep(writePauseMs)) {
    const response = await asOwner(`${nodes[0]?.url}/kv/kv/${key}`, { ...init, signal })
    const text = await response.text()
    if (response.ok) return JSON.parse(text)
    if (response.status !== 503 && response.status !== 504) throw new Error(`${key}: ${text}`)
  }
}
