/** Several groups in real members: one dies, others come and go, and data gets there from one group. */
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import { tmpdir } from 'node:os'
import { join as inFolder } from 'node:path'
import { readLayout } from '@synod/cluster/config/stored-layout.ts'
import { freeBasePort } from '@synod/cluster/launcher/ports.fixture.ts'
import { adminToken } from '@synod/cluster/node/http/auth/access.ts'
import { nodeId } from '@synod/runtime/protocol'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { keyIn } from '../../app.fixture.ts'
import { join } from '../../hosts/join/join.ts'
import type { JoinOptions } from '../../hosts/join/join-options.ts'
import type { Joined } from '../../hosts/join/member.ts'
import { Bell } from '../timers/bell.fixture.ts'

const keys = [0, 1, 2, 3, 4].flatMap(group => [keyIn(group, 'a'), keyIn(group, 'b')])
const secret = 'a secret of the test'
const patience = { timeout: 120_000 }

let folder: string
let base: number
const servers: Server[] = []
const apps: Joined[] = []
beforeEach(async () => {
  folder = mkdtempSync(inFolder(tmpdir(), 'synod-groups-'))
  base = await freeBasePort()
})
afterEach(async () => {
  await Promise.all(apps.splice(0).map(app => app.leave()))
  for (const server of servers.splice(0)) server.close()
  rmSync(folder, { recursive: true })
})

async function start(number: number, more: Partial<JoinOptions> = {}): Promise<Joined> {
  const addressOf = (at: number) => `127.0.0.1:${base + at - 1}`
  const server = createServer()
  servers.push(server)
  await once(server.listen(base + number - 1, '127.0.0.1'), 'listening')
  const app = await join({
    actors: [Bell],
    name: `n${number}`,
    members: Object.fromEntries([1, 2, 3, 4, 5].map(at => [`n${at}`, addressOf(at)])),
    address: addressOf(number),
    data: inFolder(folder, `n${number}`),
    secret,
    replicas: 3,
    deadlineMs: patience.timeout,
    server,
    ...more,
  })
  apps.push(app)
  return app
}

const five = (more?: Partial<JoinOptions>) =>
  Promise.all([start(1, more), start(2, more), start(3, more), start(4, more), start(5, more)])

/** Resolves once there is a snapshot. `told`: by key, the numbers of the changes that came after it. */
async function follow(app: Joined) {
  const updates = app.watch(Bell, '')
  await updates.next()
  const told = new Map(keys.map(key => [key, [] as unknown[]]))
  const end = (async () => {
    for await (const { actors, isSnapshot } of updates) {
      for (const { key, state } of actors) told.get(key)?.push(isSnapshot ? 'snapshot' : state.changes)
    }
  })()
  return { told: () => [...told.values()], stop: () => Promise.all([updates.return(), end]) }
}

const armAll = (app: Joined, ms: number) => Promise.all(keys.map(key => app.get(Bell, key).arm(ms)))
const statesIn = async (app: Joined) => (await app.list(Bell, '')).map(({ state }) => state)

test('[AP70] [AP71] [AP72] [AP73] [AP74] one of five members dies, and nothing is lost or repeated', async () => {
  const [n1, n2, n3, n4, n5] = await five()
  await Promise.all([n1, n2, n3, n4, n5].map(app => app.find(Bell, 'free', true)))
  const { told, stop } = await follow(n1)
  await armAll(n3, 3_600_000)
  // It hands nothing over, so to the others it has died.
  await Promise.all([armAll(n1, 200), n3.leave()])
  const take = (app: Joined) =>
    app.transaction(async tx => {
      const bell = await tx.take(Bell, 'free', true)
      await bell?.take()
      return bell?.key
    })
  await expect.poll(told, patience).toEqual(keys.map(() => [1, 2, 3]))
  const taken = await Promise.all(keys.map((_, at) => take([n1, n2, n4, n5][at % 4] as Joined)))
  expect(taken.sort()).toEqual(keys)
  for (const app of [n1, n2, n4, n5]) {
    expect(await statesIn(app)).toEqual(keys.map(() => ({ changes: 4, rung: 1, isTaken: true })))
    expect(await app.find(Bell, 'free', false)).toHaveLength(keys.length)
  }
  await expect.poll(told, patience).toEqual(keys.map(() => [1, 2, 3, 4]))
  await stop()
})

test('[AP77] a sixth process takes its part, and another one leaves for good', async () => {
  const [n1, n2] = await five()
  await armAll(n1, 3_600_000)
  const headers = { Authorization: `Bearer ${adminToken(secret)}` }
  const added = await fetch(`http://127.0.0.1:${base}/_synod/admin/keyspaces/carts`, {
    method: 'PUT',
    headers,
  })
  expect(await added.text()).toContain('an application stores actors, and does not support keyspace changes')
  const body = JSON.stringify({ shard: 'app.0', group: 'app.1' })
  const moved = await fetch(`http://127.0.0.1:${base}/_synod/admin/move`, {
    method: 'POST',
    headers: { ...headers, 'Content-Type': 'application/json' },
    body,
  })
  expect(await moved.text()).toContain('shards of an application cannot be changed')
  const n6 = await start(6)
  expect(await n6.find(Bell, 'free', true)).toHaveLength(keys.length)
  await n2.leave({ forGood: true })
  const membersOf = () =>
    Object.values(readLayout(inFolder(folder, 'n1'))?.present?.groups ?? {}).map(one => one.members)
  await expect
    .poll(() => [...new Set(membersOf().flat())].sort(), patience)
    .toEqual(['n1', 'n3', 'n4', 'n5', 'n6'])
  expect(membersOf().map(({ length }) => length)).toEqual([3, 3, 3, 3, 3, 3])
  await armAll(n6, 0)
  for (const app of [n1, n6]) {
    await expect
      .poll(() => statesIn(app), patience)
      .toEqual(keys.map(() => ({ changes: 3, rung: 1, isTaken: false })))
  }
})

test('[AP70] [AP77] three processes become five under load, and each then has three fifths', async () => {
  const members = Object.fromEntries([0, 1, 2].map(at => [`n${at + 1}`, `127.0.0.1:${base + at}`]))
  const [n1] = await Promise.all([start(1, { members }), start(2, { members }), start(3, { members })])
  const { told, stop } = await follow(n1)
  const groups = () =>
    Object.entries(readLayout(inFolder(folder, 'n1'))?.present?.groups ?? {})
      .filter(([name]) => name.startsWith('app.'))
      .map(([, group]) => group)
  const shares = () =>
    ['n1', 'n2', 'n3', 'n4', 'n5']
      .map(nodeId)
      .map(node => groups().filter(one => one.members.includes(node)).length)
  await armAll(n1, 3_600_000)
  let rounds = 1
  const grown = async (number: number, share: number) => {
    const app = await start(number, { members })
    for (; shares()[number - 1] !== share; rounds++) await armAll(n1, 3_600_000)
    return app
  }
  const later = [await grown(4, 4), await grown(5, 3)]
  expect(shares()).toEqual([3, 3, 3, 3, 3])
  expect(new Set(groups().map(({ preferred }) => preferred)).size).toBe(5)
  for (const app of later) await armAll(app, 3_600_000)
  rounds += later.length
  for (const app of [n1, ...later])
    expect(await statesIn(app)).toEqual(keys.map(() => ({ changes: rounds, rung: 0, isTaken: false })))
  const all = Array.from({ length: rounds }, (_, at) => at + 1)
  await expect.poll(told, patience).toEqual(keys.map(() => all))
  await stop()
})

test('[AP75] actors and timers get from one group into five, and back', async () => {
  const [there, back] = [inFolder(folder, 'there.synod'), inFolder(folder, 'back.synod')]
  const one = await join({ actors: [Bell], data: inFolder(folder, 'one') })
  apps.push(one)
  await armAll(one, 3_600_000)
  await one.backup(there)
  const [n1, n2] = await five({ restore: there })
  expect(await statesIn(n1)).toEqual(keys.map(() => ({ changes: 1, rung: 0, isTaken: false })))
  await armAll(n2, 1_000)
  await expect.poll(() => n1.backup(back).catch(String), patience).toBeUndefined()
  const again = await join({ actors: [Bell], data: inFolder(folder, 'again'), restore: back })
  apps.push(again)
  await expect
    .poll(() => statesIn(again), patience)
    .toEqual(keys.map(() => ({ changes: 3, rung: 1, isTaken: false })))
})

test('[AP75] a folder of another layout is refused', async () => {
  await (await start(1)).leave()
  await expect(start(2, { data: inFolder(folder, 'n1'), replicas: undefined })).rejects.toThrow(
    'was created with replicas: 3: join with replicas: 3, or back it up and restore it into empty folders',
  )
  await (await start(3, { replicas: undefined })).leave()
  await expect(start(4, { data: inFolder(folder, 'n3') })).rejects.toThrow(
    'created without the option replicas',
  )
})

test.each([0, 1, 4, '3', null])('[AP70] replicas: %j is refused', async replicas => {
  const joining = join({ actors: [], data: folder, replicas: replicas as number })
  await expect(joining).rejects.toThrow(TypeError)
  await expect(joining).rejects.toThrow(/^replicas is .*: use 3 or 5/)
})
