/** Runs a released cluster with scheduled backups under load, and records what clients saw at two restore points. */
import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { RealCluster, runProgram, until } from '../processes/cluster.fixture.ts'
import { Shop } from '../processes/shop.fixture.ts'
import { outputOf } from './commands.ts'
import type { Asked, ConfirmedByBackup, Exchange, RestorePoint } from './confirmed.ts'
import { addedKeyspace, addKeyspaceAndMoveShard, movedKey } from './reconfigure.ts'
import { get, increment, send, sendAll } from './requests.ts'

/** `folder` receives one file: a full backup, followed by restore points. */
export async function writeBackup(source: string, folder: string): Promise<ConfirmedByBackup> {
  const program = join(source, 'cluster/src/cli/main.ts')
  const scratch = mkdtempSync(join(tmpdir(), 'synod-write-'))
  const cluster = new RealCluster(join(scratch, 'data'), await freeBasePort(), program)
  const start = (settings: object): Promise<void> => {
    const config = join(scratch, 'cluster.yaml')
    writeFileSync(
      config,
      JSON.stringify({ keyspaces: { presence: { replication: 'registers' } }, ...settings }),
    )
    return cluster.start('--config', config)
  }
  let users: ChildProcess | undefined
  try {
    // Backups are enabled at the second start, so that the full backup is not empty.
    await start({})
    const { retries, paths, orders } = await writeInitialData(cluster)
    await cluster.stop()
    await start({ backup: { folder, momentsMs: 1_000 } })
    const load = ['load', 'shop', '--create', '--users', '4', '--rate', '10', '--seconds', '600']
    users = spawn(process.execPath, [program, ...load, '--data', cluster.data], { stdio: 'ignore' })
    await nextRestorePoint(program, folder)

    const record = async (writes: readonly Asked[]): Promise<RestorePoint> => {
      retries.push(...(await sendAll(cluster.url(0), writes)))
      const reads = await Promise.all(paths.map(path => send(cluster.url(1), get(path))))
      return { at: await nextRestorePoint(program, folder), reads, retries: [...retries] }
    }
    const earlier = await record([
      ...changes('earlier', orders[0]),
      { method: 'PUT', path: '/kv/kv/deleted-later', key: 'create', body: 'two bicycles' },
    ])
    const latest = await record([
      ...changes('latest', orders[1]),
      { method: 'DELETE', path: '/kv/kv/deleted-later', key: 'delete' },
      { method: 'PUT', path: '/kv/kv/created-later', key: 'create later', body: 'a tandem' },
    ])
    await cluster.killAll()
    assert.equal(readdirSync(folder).length, 1, 'all restore points belong to one full backup')
    return { earlier, latest }
  } finally {
    users?.kill('SIGKILL')
    await cluster.killAll()
    rmSync(scratch, { recursive: true })
  }
}

interface InitialData {
  readonly retries: Exchange[]
  /** Read at each restore point. */
  readonly paths: readonly string[]
  /** Not checked out yet. */
  readonly orders: readonly [string, string]
}

async function writeInitialData(cluster: RealCluster): Promise<InitialData> {
  const { retries, reads } = await addKeyspaceAndMoveShard(cluster)
  const shop = new Shop(cluster)
  const user = await shop.createUser(1_000)
  const item = await shop.createItem(10, 100)
  const orders = [await shop.createOrder(user, [item, 3]), await shop.createOrder(user, [item, 5])] as const
  const values = await sendAll(cluster.url(0), [
    { method: 'PUT', path: '/kv/kv/unchanged', body: [-1.5, 'naïve ☃ 𝄞', { three: [null, true] }] },
    { method: 'PUT', path: '/kv/presence/ann', body: 'here' },
  ])
  const paths = [
    ...[...reads, ...values].map(({ path }) => path),
    ...orders.map(order => `/orders/find/${order}`),
    `/payment/find_user/${user}`,
    `/stock/find/${item}`,
    '/kv/kv/deleted-later',
    '/kv/kv/created-later',
  ]
  return { retries: [...retries], paths, orders }
}

function changes(phase: string, order: string): Asked[] {
  return [
    ...['kv', addedKeyspace].map(keyspace => increment(keyspace, movedKey, `${keyspace} ${phase}`)),
    { method: 'POST', path: `/orders/checkout/${order}`, key: `checkout ${phase}` },
  ]
}

/** Waits for a restore point that has every write acknowledged so far and no later one. Returns its time. */
async function nextRestorePoint(program: string, folder: string): Promise<string> {
  // A restore point is stamped after its cut, and the time is rounded up to a second.
  const earliestMs = Date.now() + 2_000
  let atMs = 0
  await until('a later restore point exists', async () => {
    const output = await outputOf(runProgram(program, 'backup', '--list', folder, '--json'))
    atMs = Math.max(...(JSON.parse(output) as { toMs: number }[]).map(({ toMs }) => toMs))
    return atMs > earliestMs
  })
  await until('its time has passed', () => Date.now() > atMs)
  return new Date(atMs).toISOString()
}
