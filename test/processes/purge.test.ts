/** Searches the data folders of real processes for erased tenants. No file in a data folder is compressed. */
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { adminToken } from '../../cluster/src/node/http/auth/access.ts'
import { Account, definitions, populate } from '../../library/src/data/erasure/tenant.fixture.ts'
import { rowKey } from '../../library/src/data/model/actors/keys.ts'
import { connect } from '../../library/src/index.ts'
import { applicationFlags } from '../build/programs.ts'

const secret = 'a secret for the purge test, of 32 characters'
const deadlineMs = 60_000
const polling = { timeout: 150_000, interval: 2_000 }

function contains(path: string, text: string): boolean {
  try {
    return readFileSync(path).includes(text)
  } catch (error) {
    // A file that was just renamed needs another search.
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return true
    throw error
  }
}

async function startCluster(names: readonly string[], options: (folder: string) => object) {
  const folder = mkdtempSync(`${tmpdir()}/synod-purge-`)
  const base = await freeBasePort()
  const members = Object.fromEntries(names.map((name, at) => [name, `127.0.0.1:${base + at}`]))
  const children = new Map<string, ChildProcess>()
  const start = async (name: string): Promise<void> => {
    const port = base + names.indexOf(name)
    const settings = {
      port,
      name,
      members,
      secret,
      deadlineMs,
      data: `${folder}/${name}`,
      ...options(folder),
    }
    const program = new URL('application/erasing-member.ts', import.meta.url)
    const child = fork(program, [JSON.stringify(settings)], { execArgv: [...applicationFlags] })
    children.set(name, child)
    await once(child, 'message')
  }
  const kill = async (name: string): Promise<void> => {
    const child = children.get(name)
    if (child?.kill('SIGKILL')) await once(child, 'exit')
  }
  onTestFinished(async () => {
    await Promise.all(names.map(kill))
    rmSync(folder, { recursive: true })
  })
  await Promise.all(names.map(start))
  const token = adminToken(secret)
  const app = await connect({ ...definitions, urls: [`http://${members.a}`], token, deadlineMs })
  onTestFinished(() => app.close())
  const post = (key: string, operations: readonly object[]): Promise<Response> =>
    fetch(`http://${members.a}/_synod/tx`, {
      method: 'POST',
      headers: {
        authorization: `Bearer ${token}`,
        'content-type': 'application/json',
        'idempotency-key': key,
      },
      body: JSON.stringify({ operations: operations.map(one => ({ keyspace: 'app', ...one })) }),
    })
  const filesWith = (text: string, among = names): string[] =>
    among
      .flatMap(name => readdirSync(`${folder}/${name}`, { withFileTypes: true, recursive: true }))
      .filter(file => file.isFile())
      .map(file => `${file.parentPath}/${file.name}`)
      .filter(path => contains(path, text))
  /** Its response, with a value of the tenant, is stored for a day. */
  const keyedWrite = (tenant: string): Promise<Response> =>
    post(tenant, [
      { op: 'delete', key: 'other/raw' },
      { op: 'get', key: rowKey(Account.type, `${tenant}/a`) },
    ])
  for (const tenant of ['initech', 'globex']) {
    await populate(app, tenant)
    const write = (at: number) => app.get(Account, `${tenant}/${at}`).write(`${tenant}-value`.repeat(at * at))
    await Promise.all(Array.from({ length: 50 }, (_, at) => write(at)))
    expect(await (await keyedWrite(tenant)).text()).toContain(`${tenant}-value`)
    const rejected = await post(`${tenant}-2`, [{ op: 'delete', key: `${tenant}/raw`, version: 1 }])
    expect(rejected.status).toBe(409)
  }
  for (const name of names)
    await expect.poll(() => filesWith('globex-value', [name]).join(), polling).toContain('/state/')
  return { folder, app, start, kill, post, keyedWrite, filesWith }
}

test('[PG1, PG4, PG7] an idle member purges its files after a crash, and restore points continue', async () => {
  const { folder, app, start, kill, keyedWrite, filesWith } = await startCluster(['a'], folder => ({
    backup: { folder: `${folder}/backups`, momentsMs: 1_000 },
  }))
  const backups = () => readdirSync(`${folder}/backups`).filter(name => name.endsWith('.synod'))
  await expect.poll(backups, polling).toHaveLength(1)
  await expect.poll(() => filesWith('globex').join(), polling).toContain('.rec')
  await app.erase('globex/')
  await kill('a')
  await start('a')
  await expect.poll(() => filesWith('globex'), polling).toEqual([])

  await kill('a')
  const [backup] = backups()
  const backupBytes = (): number => readFileSync(`${folder}/backups/${backup}`).length
  const before = backupBytes()
  await start('a')
  await expect.poll(backupBytes, polling).toBeGreaterThan(before)
  expect(backups()).toEqual([backup])
  expect(filesWith('globex')).toEqual([])
  expect(await (await keyedWrite('initech')).text()).toContain('initech-value')
  expect((await keyedWrite('globex')).status).toBe(410)
}, 400_000)

test('[PG3, TX50] a busy cluster with several groups purges its files, and so does a member that was down', async () => {
  const { app, start, kill, post, filesWith } = await startCluster(['a', 'b', 'c'], () => ({ replicas: 3 }))
  const reads = Array.from({ length: 8 }, (_, at) => ({ op: 'get', key: `only-read-${at}/raw` }))
  expect((await post('read', reads)).status).toBe(200)
  await app.transaction(tx => Promise.all(reads.map(({ key }) => tx.get(Account, key).read())))
  expect(filesWith('only-read').filter(path => /node\.db|state/.test(path))).toEqual([])

  await kill('c')
  let [writes, isBusy] = [0, true]
  const load = (async () => {
    for (; isBusy; await sleep(10)) await app.get(Account, `busy${writes++ % 8}`).write('x')
  })()
  try {
    await app.erase('globex/')
    await expect.poll(() => filesWith('globex', ['a', 'b']), polling).toEqual([])
    await start('c')
    await expect.poll(() => filesWith('globex'), polling).toEqual([])
  } finally {
    isBusy = false
    await load
  }
  const accounts = await Promise.all(reads.map((_, at) => app.get(Account, `busy${at}`).read()))
  expect(accounts.reduce((sum, { credit }) => sum + Number(credit), 0)).toBe(writes)
  expect(filesWith('initech-value', ['c']).join()).toContain('/state/')
}, 400_000)
