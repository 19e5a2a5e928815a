/** Every command that reads or writes a backup, with one group that is three times the heap of each process. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  appendFileSync,
  createReadStream,
  existsSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { encode } from '@synod/runtime/protocol'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { backupOf } from '../../cli/src/export/export.fixture.ts'
import { encodeFrame } from '../../cluster/src/backup/format.ts'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { cli, main, RealCluster, until } from './cluster.fixture.ts'
import { send } from './counted-load.fixture.ts'

const rows = 200_000
const keyAt = (at: number) => `row${String(at).padStart(8, '0')}`
const contentOf = (key: string) => key.repeat(182)
const folder = mkdtempSync(join(tmpdir(), 'synod-large-backup-'))
const source = join(folder, 'source.synod')

beforeAll(() => {
  vi.stubEnv('NODE_OPTIONS', '--max-old-space-size=128')
  for (const frame of backupOf({ kv: {} })) {
    for (let from = 0; frame.type === 'end' && from < rows; from += 500) {
      const keys = Array.from({ length: 500 }, (_, at) => keyAt(from + at))
      const entries = encode(keys.map(key => ['v/', `kv/${key}`, { value: contentOf(key), version: 1 }]))
      appendFileSync(source, encodeFrame({ type: 'entries', group: 'kv.0', entries }))
    }
    appendFileSync(source, encodeFrame(frame))
  }
})
afterAll(() => {
  vi.unstubAllEnvs()
  rmSync(folder, { recursive: true })
})

async function succeeds(...args: string[]) {
  const { code, stdout, stderr } = await cli(...args)
  expect(code, stdout + stderr).toBe(0)
  return stdout
}

/** Checks all rows of the source, and returns the number of other rows. */
async function additionalRows(backup: string) {
  const output = join(folder, 'export.ndjson')
  await succeeds('export', backup, '--output', output)
  const intact = new Set<string>()
  let total = 0
  for await (const line of createInterface(createReadStream(output))) {
    const { type, key, value } = JSON.parse(line)
    if (type !== 'row') continue
    total++
    if (value === contentOf(key)) intact.add(key)
  }
  expect(intact.size).toBe(rows)
  return total - rows
}

test('[BU38, BU39, BU41] 400 MB pass through every command with heaps of 128 MB', {
  timeout: 900_000,
}, async () => {
  const cluster = new RealCluster(join(folder, 'data'), await freeBasePort())
  onTestFinished(() => cluster.destroy())
  const { data, port } = cluster
  const config = join(folder, 'cluster.yaml')
  writeFileSync(config, 'shop: false\nkeyspaces: { kv: { shards: 8, groups: 2 } }')
  const restore = ['--restore', source, '--config', config]
  for (const signal of ['SIGTERM', 'SIGKILL'] as const) {
    const child = spawn(process.execPath, [main, 'start', '--data', data, '--port', String(port), ...restore])
    const exited = once(child, 'exit')
    await until('the restore is loading', () => existsSync(join(data, 'n1/.replacement/new/restoring')))
    child.kill(signal)
    await exited
    expect(existsSync(join(data, 'n1'))).toBe(signal === 'SIGKILL')
  }
  await cluster.start(...restore)
  expect(readdirSync(data, { recursive: true }).join()).not.toContain('restoring')

  const backup = join(folder, 'online.synod')
  let written = 0
  let isWriting = true
  const write = async () => {
    for (; isWriting; written++) {
      const key = `${keyAt((written * 7_919) % rows)}-${written}`
      await send(cluster, written, `/kv/kv/${key}`, { method: 'PUT', body: '1' })
    }
  }
  const operate = async () => {
    try {
      expect(await succeeds('verify', '--data', data)).toContain('equal logs and states')
      const acknowledged = written
      await succeeds('backup', backup, '--data', data)
      return acknowledged
    } finally {
      isWriting = false
    }
  }
  const [acknowledged] = await Promise.all([operate(), write()])
  await succeeds('verify', '--data', data)
  await cluster.killAll()

  await succeeds('verify', backup)
  expect(await additionalRows(backup)).toBeGreaterThanOrEqual(acknowledged)
  await succeeds('backup', '--from', join(data, 'n2'), backup)
  expect(await additionalRows(backup)).toBe(written)
})
