/** Follower reads on real processes: the interfaces, and a register history checked against the stated ages. */

import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import type { RegisterOperation } from '../../cli/src/verify/checkers/history.ts'
import { checkLinearizability } from '../../cli/src/verify/checkers/linearizability.ts'
import { IndefiniteError, Unavailable } from '../../cluster/src/client/index.ts'
import { asOwner, connectAsOwner } from '../as-owner.fixture.ts'
import { RealCluster, until } from './cluster.fixture.ts'

const anyAge = { maxAgeMs: 600_000 }
let cluster: RealCluster
let urls: string[]

async function http(url: string) {
  const response = await asOwner(url)
  return { ...((await response.json()) as { local?: boolean; ageMs?: number }), status: response.status }
}
function clientOf(url: string, deadlineMs: number) {
  const db = connectAsOwner([url], { deadlineMs })
  onTestFinished(() => db.close())
  return db
}
const allServeLocally = () =>
  Promise.all(
    urls.map(url =>
      until(`${url} serves locally`, async () => (await http(`${url}/kv/kv?maxAgeMs=0`)).local === true),
    ),
  )

beforeAll(async () => {
  cluster = await RealCluster.start('--faults')
  urls = [...cluster.urls]
  await allServeLocally()
  const joined = await cluster.cli('join', '--read-replica')
  expect(joined.code, joined.stderr).toBe(0)
  urls = (await cluster.nodes()).map(({ url }) => url)
  expect(urls).toHaveLength(4)
  await allServeLocally()
})
afterAll(() => cluster?.destroy())

test('[FR1] HTTP, the client and the CLI state the age, and reject an invalid bound', async () => {
  const db = clientOf(cluster.url(1), 60_000)
  const version = await db.put('kv', 'a', 1)
  for (const url of urls) {
    expect(await http(`${url}/kv/kv/a?maxAgeMs=0`)).toMatchObject({ value: 1, ageMs: 0 })
    expect(await http(`${url}/kv/kv/none?maxAgeMs=0`)).toMatchObject({ status: 404, ageMs: 0 })
    expect(await http(`${url}/kv/kv/a`)).toEqual({ status: 200, value: 1, version })
  }
  expect(await db.scan('kv', 'a', 9, undefined, { maxAgeMs: 0 })).toMatchObject({
    entries: [{ key: 'a' }],
    ageMs: 0,
  })
  for (const verb of [['get', 'a'], ['scan']])
    expect((await cluster.cli('kv', ...verb, '--max-age-ms', '0')).stdout).toContain('age 0 ms')
  for (const bad of ['', '-1', '5s', '1.5'])
    expect((await http(`${urls[0]}/kv/kv/a?maxAgeMs=${bad}`)).status).toBe(400)
  await expect(db.get('kv', 'a', { maxAgeMs: Number.NaN })).rejects.toThrow(RangeError)
})

test('[FR1, FR2, FR4] responses match their ages behind a partition, after a pause and after a crash', async () => {
  const keys = ['r0', 'r1', 'r2', 'r3', 'r4', 'r5']
  const history: RegisterOperation[] = []
  const now = () => Math.round(performance.now() * 1e6)
  const timed = (call: number) => ({ client: `${history.length}`, call, return: now() })
  const failed = (error: unknown) => {
    if (!(error instanceof Unavailable || error instanceof IndefiniteError)) throw error
    return undefined
  }
  const leader = await cluster.leaderOf('kv.0')
  const voters = ['n1', 'n2', 'n3']
  const others = voters.filter(node => node !== leader)
  const writer = clientOf(cluster.url(voters.findIndex(node => node !== leader)), 60_000)
  const readers = urls.map(url => clientOf(url, 1_500))
  const reads: Promise<void>[] = []
  let value = 0

  /** Each write is followed by reads on all nodes, which the next write does not wait for. */
  async function writeAndRead() {
    for (let round = 0; round < 60; round++) {
      const [key, call] = [keys[++value % keys.length] as string, now()]
      const done = await writer
        .run([`first${value}`, key].map(key => ({ op: 'put', keyspace: 'kv', key, value })))
        .catch(failed)
      history.push({ ...timed(call), op: 'put', key, value, outcome: done ? 'ok' : 'unknown' })
      for (const db of readers)
        for (const maxAgeMs of [0, 100, anyAge.maxAgeMs]) reads.push(read(db, key, maxAgeMs))
    }
  }
  async function read(db: typeof writer, key: string, maxAgeMs: number) {
    const call = now()
    await db.get('kv', key, { maxAgeMs }).then(found => {
      const ageMs = found?.ageMs ?? maxAgeMs
      expect(ageMs).toBeLessThanOrEqual(maxAgeMs)
      history.push({ ...timed(call), op: 'get', key, output: found?.value ?? null, ageMs, outcome: 'ok' })
    }, failed)
  }

  await writeAndRead()
  await allServeLocally()
  await cluster.fault({ kind: 'partition', sides: [[leader, 'n4'], others] })
  await writeAndRead()
  for (const at of [voters.indexOf(leader), 3]) {
    const stale = await clientOf(urls[at] as string, 60_000).get<number>('kv', 'r0', anyAge)
    expect(stale?.local).toBe(true)
    expect(stale?.value).toBeLessThan(value)
    await expect(readers[at]?.get('kv', 'r0', { maxAgeMs: 1 })).rejects.toThrow(Unavailable)
  }
  await cluster.mend()
  await allServeLocally()
  await cluster.signal(leader, 'SIGSTOP')
  await writeAndRead().finally(() => cluster.signal(leader, 'SIGCONT'))
  await writeAndRead()
  await cluster.signal(leader, 'SIGKILL')
  await writeAndRead()
  await allServeLocally()
  await Promise.all(reads)

  expect(checkLinearizability(history)).toMatchObject({ verdict: 'ok' })
  expect(checkLinearizability(history.map(one => ({ ...one, ageMs: 0 }))).verdict).toBe('violated')
  console.log(`${history.length} operations checked`)
})
