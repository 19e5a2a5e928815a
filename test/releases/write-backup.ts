/** Runs a released cluster with scheduled backups under load, and records what clients saw at two restore points. */
import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { globSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { RealCluster, runProgram, until } from '../processes/cluster.fixture.ts'
import { Shop } from '../processes/shop.fixture.ts'
import { outputOf } from './commands.ts'
import type { Asked, ConfirmedByBackup, Exchange, RestorePoint } from './confirmed.ts'
import { addedKeyspace, addKeyspaceAndMoveShard, movedKey } from './reconfigure.ts'
import { cliIn } from './released.ts'
import { get, increment, send, sendAll } from './requests.ts'
import { addVersion3Features, vrKeyspace, vrSettings } from './version3.ts'

/** `folder` receives one file: a full backup, followed by restore points. */
export async function writeBackup(source: string, folder: string): Promise<ConfirmedByBackup> {
  const program = cliIn(source)
  const scratch = mkdtempSync(join(tmpdir(), 'synod-write-'))
  const cluster = new RealCluster(join(scratch, 'data'), await freeBasePort(), program)
  const start = (settings: object): Promise<void> => {
    const config = join(scratch, 'cluster.yaml')
    writeFileSync(
      config,
      JSON.stringify({
        keyspaces: { presence: { replication: 'registers' }, ...vrSettings },
        ...settings,
      }),
    )
    return cluster.start('--config', config, '--real-backups')
  }
  let users: ChildProcess | undefined
  try {
    // Backups are enabled at the second start, so that the full backup is not empty.
    await start({})
    const { retries, paths, orders } = await writeInitialData(cluster)
    const added = await addVersion3Features(cluster)
    retries.push(...added.retries)
    paths.push(...added.reads.map(({ path }) => path))
    const keyspaces = ['kv', addedKeyspace, vrKeyspace]
    await cluster.stop()
    await start({ backup: { folder, momentsMs: 1_000 } })
    const load = ['load', 'shop', '--create', '--users', '4', '--rate', '10', '--seconds', '600']
    users = spawn(process.execPath, [program, ...load, '--data', cluster.data], { stdio: 'ignore' })
    await nextRestorePoint(program, folder)
    const base = newestBackup(folder)

    const record = async (writes: readonly Asked[]): Promise<RestorePoint> => {
      retries.push(...(await sendAll(cluster.url(0), writes)))
      const reads = await Promise.all(paths.map(path => send(cluster.url(1), get(path))))
      return { at: await nextRestorePoint(program, folder), reads, retries: [...retries] }
    }
    const earlier = await record([
      ...changes('earlier', orders[0], keyspaces),
      { method: 'PUT', path: '/kv/kv/deleted-later', key: 'create', body: 'two bicycles' },
    ])
    const latest = await record([
      ...changes('latest', orders[1], keyspaces),
      { method: 'DELETE', path: '/kv/kv/deleted-later', key: 'delete' },
      { method: 'PUT', path: '/kv/kv/created-later', key: 'create later', body: 'a tandem' },
    ])
    await cluster.killAll()
    keepOnly(folder, base)
    return { earlier, latest, readReplica: added.readReplica }
  } finally {
    users?.kill('SIGKILL')
    await cluster.killAll()
    rmSync(scratch, { recursive: true })
  }
}

export function newestBackup(folder: string): string | undefined {
  return globSync(join(folder, '*.synod')).sort().at(-1)
}

/** An election can start another full backup. Removes those before `base`, and throws if one came after it. */
export function keepOnly(folder: string, base: string | undefined): void {
  assert.equal(newestBackup(folder), base, 'all restore points belong to one full backup')
  for (const file of globSync(join(folder, '*.synod'))) if (file !== base) rmSync(file)
}

interface InitialData {
  readonly retries: Exchange[]
  /** Read at each restore point. */
  readonly paths: string[]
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

function changes(phase: string, order: string, keyspaces: readonly string[]): Asked[] {
  return [
    ...keyspaces.map(keyspace => increment(keyspace, movedKey, `${keyspace} ${phase}`)),
    { method: 'POST', path: `/orders/checkout/${order}`, key: `checkout ${phase}` },
  ]
}

/** Waits for a restore point that has every write acknowledged so far and no later one. Returns its time. */
export async function nextRestorePoint(
  program: string,
  folder: string,
  clockOffsetMs = 0,
  ...options: readonly string[]
): Promise<string> {
  // A restore point is stamped after its cut, and the time is rounded up to a second.
  const earliestMs = Date.now() + clockOffsetMs + 2_000
  let atMs = 0
  await until('a later restore point exists', async () => {
    const output = await outputOf(runProgram(program, 'backup', '--list', folder, '--json', ...options))
    atMs = Math.max(...(JSON.parse(output) as { toMs: number }[]).map(({ toMs }) => toMs))
    return atMs > earliestMs
  })
  await until('its time has passed', () => Date.now() + clockOffsetMs > atMs)
  return new Date(atMs).toISOString()
}
