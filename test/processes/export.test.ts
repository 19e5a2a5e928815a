/** `synod export` as a process: under load, with little memory, and with readers and sources that stop. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { backupOf, parseExport } from '../../cli/src/export/export.fixture.ts'
import { encodeFrame } from '../../cluster/src/backup/format.ts'
import { main, RealCluster } from './cluster.fixture.ts'
import { send } from './counted-load.fixture.ts'

const folder = mkdtempSync(join(tmpdir(), 'synod-export-'))
afterAll(() => rmSync(folder, { recursive: true }))

function startExport(args: readonly string[], env: Record<string, string> = {}) {
  const child = spawn(process.execPath, [main, 'export', ...args], { env: { ...process.env, ...env } })
  onTestFinished(() => void child.kill('SIGKILL'))
  const ended = Promise.all([once(child, 'exit'), text(child.stderr)])
  return { child, ended: ended.then(([[code, signal], stderr]) => ({ status: code ?? signal, stderr })) }
}

/** Each group has 50 rows of 200 KB. */
function largeBackup(groups: number) {
  const rows = Object.fromEntries(Array.from({ length: 50 }, (_, key) => [key, 'x'.repeat(200_000)]))
  const data = Object.fromEntries(Array.from({ length: groups }, (_, group) => [`space${group}`, rows]))
  const file = join(folder, `${groups}.synod`)
  for (const frame of backupOf(data)) writeFileSync(file, encodeFrame(frame), { flag: 'a' })
  return file
}

test('money is conserved in exports taken under transfers and a shard move', async () => {
  const config = join(folder, 'cluster.yaml')
  writeFileSync(config, 'shop: false\nkeyspaces: { kv: { groups: 3 }, presence: { replication: registers } }')
  const cluster = await RealCluster.start('--config', config)
  onTestFinished(() => cluster.destroy())
  const accounts = Array.from({ length: 20 }, (_, index) => `account${index}`)
  let requests = 0
  const transact = (operations: object[]) =>
    send(cluster, requests++, '/tx', {
      method: 'POST',
      headers: { 'Idempotency-Key': `request-${requests}` },
      body: JSON.stringify({ operations }),
    })
  await transact(accounts.map(key => ({ op: 'put', keyspace: 'kv', key, value: 1_000_000 })))
  await send(cluster, 0, '/kv/presence/ann', { method: 'PUT', body: '0' })
  expect(await cluster.cli('token', 'create', 'reports', '--read', 'kv')).toMatchObject({ code: 0 })

  let isRunning = true
  const transfer = async (distance: number) => {
    const add = (at: number, amount: number) => ({
      op: 'add',
      keyspace: 'kv',
      key: accounts[at % accounts.length],
      amount,
    })
    while (isRunning) await transact([add(requests, -distance), add(requests + distance, distance)])
  }
  const check = async () => {
    const { stdout, ...result } = await cluster.cli('export')
    expect(result).toMatchObject({ code: 0, stderr: 'omitted, and kept only by a backup: 1 token\n' })
    const rows = parseExport(stdout)
    expect(rows.map(({ key }) => key).sort()).toEqual([...accounts, 'ann'].sort())
    expect(rows.reduce((sum, { value }) => sum + Number(value), 0)).toBe(20_000_000)
  }
  const operate = async () => {
    try {
      await check()
      const [moved] = await Promise.all([cluster.cli('move', 'kv.0', 'kv.1'), check()])
      expect(moved).toMatchObject({ code: 0 })
      await check()
    } finally {
      isRunning = false
    }
  }
  await Promise.all([operate(), ...[1, 3, 7].map(transfer)])
})

test('200 MB in 20 groups are exported with a heap of 100 MB', async () => {
  const { child, ended } = startExport([largeBackup(20)], { NODE_OPTIONS: '--max-old-space-size=100' })
  let last = ''
  for await (const line of createInterface(child.stdout)) last = line
  expect(await ended).toEqual({ status: 0, stderr: '' })
  expect(last).toBe('{"type":"end","rows":1000}')
})

test('a closed pipe ends the export silently, but not successfully', async () => {
  const { child, ended } = startExport([largeBackup(1)])
  await once(child.stdout, 'readable')
  child.stdout.destroy()
  expect(await ended).toEqual({ status: 141, stderr: '' })
})

test('an interrupted export keeps the previous file, and leaves nothing behind', async () => {
  const target = mkdtempSync(join(folder, 'target-'))
  const output = join(target, 'out')
  writeFileSync(output, 'previous')
  const { child, ended } = startExport(['-', '-o', output], {
    TMPDIR: target,
    NODE_DISABLE_COMPILE_CACHE: '1',
  })
  // More than a pipe buffers, so the export is reading when the write completes.
  await new Promise(done => child.stdin.write(readFileSync(largeBackup(2)).subarray(0, -1), done))
  child.kill('SIGTERM')
  expect(await ended).toEqual({ status: 'SIGTERM', stderr: '' })
  expect(readdirSync(target)).toEqual(['out'])
  expect(readFileSync(output, 'utf8')).toBe('previous')
})
