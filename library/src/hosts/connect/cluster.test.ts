/** Clients of real members, behind a load balancer, through deployments, partitions and restores. */
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { createConnection, createServer as createProxy, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { pipeline } from 'node:stream'
import { freeBasePort } from '@synod/cluster/launcher/ports.fixture.ts'
import { adminToken } from '@synod/cluster/node/http/auth/access.ts'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { keyIn, next } from '../../app.fixture.ts'
import { Ledger, Plan, Renewal } from '../../data/timers/plans.fixture.ts'
import {
  actor,
  CapacityExceeded,
  type ConnectionOptions,
  collection,
  connect,
  type JoinOptions,
  join,
  range,
  saga,
} from '../../index.ts'
import { Wallet } from './wallets.fixture.ts'

const secret = 'a secret of the test'
const deadlineMs = 60_000
const cleanups: (() => unknown)[] = []
const clients: { close(): Promise<void> }[] = []
let folder: string
let base: number

beforeEach(async () => {
  folder = mkdtempSync(`${tmpdir()}/synod-clients-`)
  base = await freeBasePort()
})
afterEach(async () => {
  await Promise.all(clients.splice(0).map(client => client.close()))
  await Promise.all(cleanups.splice(0).map(cleanup => cleanup()))
  rmSync(folder, { recursive: true })
})

async function start(number: number, options: Partial<JoinOptions> = {}) {
  const server = createServer((_, response) => response.writeHead(404).end())
  await once(server.listen(base + number, '127.0.0.1'), 'listening')
  const app = await join({ actors: [], data: `${folder}/n${number}`, secret, server, deadlineMs, ...options })
  const stop = () => app.leave().finally(() => server.close())
  cleanups.push(stop)
  return { app, stop }
}

/** Forwards each connection to the member that `choose` returns. */
async function balancer(choose: () => number) {
  const sockets = new Set<Socket>()
  const proxy = createProxy({ noDelay: true }, socket => {
    sockets.add(socket)
    const member = createConnection({ port: base + choose(), host: '127.0.0.1', noDelay: true })
    pipeline(socket, member, socket, () => sockets.delete(socket))
  })
  await once(proxy.listen(base, '127.0.0.1'), 'listening')
  cleanups.push(() => {
    proxy.close()
    for (const socket of sockets) socket.destroy()
  })
}

async function open(options: Partial<ConnectionOptions> = {}) {
  const urls = [`http://127.0.0.1:${base}`]
  const app = await connect({ urls, token: adminToken(secret), actors: [Wallet], deadlineMs, ...options })
  clients.push(app)
  return app
}

const membersOf = (numbers: number[]) =>
  Object.fromEntries(numbers.map(number => [`n${number}`, `127.0.0.1:${base + number}`]))

const Account = actor({
  type: 'accounts',
  state: () => ({ cents: 0, ledger: collection<number>() }),
  index: { byCents: ({ cents }, key) => [cents, key] },
  on: {
    deposit(account, cents: number) {
      account.cents += cents
      account.ledger.append(cents)
    },
  },
})
const Checkout = saga({
  type: 'checkouts',
  steps: {
    cents: { wait: 'paid' },
    book: { change: (tx, { cents }: { cents: number }, key) => tx.get(Account, key).deposit(cents) },
  },
})

test('[CN1] [CN2] [CN6] all features work while five members with replicas: 3 are deployed', async () => {
  const numbers = [1, 2, 3, 4, 5]
  const deploy = (number: number, actors: JoinOptions['actors'] = []) =>
    start(number, { name: `n${number}`, members: membersOf(numbers), replicas: 3, actors })
  const members = await Promise.all(numbers.map(number => deploy(number)))
  let connections = 0
  await balancer(() => 1 + (connections++ % 5))
  const code = { actors: [Account, Plan, Ledger], runs: [Checkout, Renewal] }
  const web = await open({ ...code, worker: false })
  await open(code)
  const keys = numbers.map(number => keyIn(number - 1, 'tenant/main'))
  const updates = web.watch(Account, '')
  await next(updates)
  await web.get(Plan, 'plan').set(['renew', { cron: '* * * * * *' }])
  const checkouts = Promise.all(keys.map(key => web.run(Checkout, key, {})))
  const depositAll = () =>
    web.transaction(tx => Promise.all(keys.map(key => tx.get(Account, key).deposit(1))))
  for (const [at, { stop }] of members.entries())
    await Promise.all([depositAll(), stop().then(async () => (await deploy(at + 1, [Account])).app.ready)])
  for (const [at, key] of keys.entries())
    await web.transaction(tx => tx.signal(Checkout, key, 'paid', 10 + at))
  await checkouts
  for (const [at, key] of keys.entries()) {
    const { entries } = await web.entries(Account, key, 'ledger', { reverse: true })
    expect(entries.map(({ value }) => value)).toEqual([10 + at, 1, 1, 1, 1, 1])
  }
  await next(updates, ({ actors }) => actors.some(({ state }) => state.cents === 19))
  const richest = await web.find(Account, 'byCents', range({}), { reverse: true, limit: 2 })
  expect(richest.map(({ state }) => state.cents)).toEqual([19, 18])
  await expect.poll(() => web.get(Ledger, 'plan').dates()).not.toEqual([])
  await web.get(Plan, 'plan').cancel('renew')
  await web.erase(keyIn(0, 'tenant/'))
  expect((await web.list(Account, '')).map(({ key }) => key)).toEqual(keys.slice(1))
  expect((await web.entries(Account, keyIn(0, 'tenant/main'), 'ledger')).entries).toEqual([])
})

test('[CN10] a client that only subscribes leaves a member that has lost its peers', async () => {
  const numbers = [1, 2, 3]
  const members = await Promise.all(
    numbers.map(number => start(number, { name: `n${number}`, members: membersOf(numbers) })),
  )
  let connections = 0
  await balancer(() => {
    connections += 1
    return 1
  })
  await next((await open()).watch(Wallet, 'a'))
  connections = 0
  for (const { stop } of members.slice(1)) await stop()
  await expect.poll(() => connections).toBeGreaterThan(0)
})

test('[CN1] a client follows a deployment of other idempotency limits', async () => {
  const member = await start(0, { idempotency: { maxKeys: 1 } })
  const app = await open()
  let count = 0
  const useKey = () => app.once(`${count++}`, async () => 'stored').catch(error => error)
  await expect.poll(useKey).toBeInstanceOf(CapacityExceeded)
  await member.stop()
  await start(0)
  expect(await useKey()).toBe('stored')
})

test('[CN4] a restored cluster serves new clients, and earlier clients fail', async () => {
  const member = await start(0)
  const earlier = await open()
  await earlier.get(Wallet, 'a').add()
  await member.app.backup(`${folder}/backup`)
  await earlier.get(Wallet, 'a').add()
  const updates = earlier.watch(Wallet, 'a')
  const { cursor } = await next(updates)
  await member.stop()
  await start(0, { data: `${folder}/restored`, restore: `${folder}/backup` })
  const app = await open()
  expect(await next(app.watch(Wallet, 'a', { after: cursor }))).toMatchObject({
    isSnapshot: true,
    actors: [{ state: { balance: 1 } }],
  })
  await expect(updates.next()).rejects.toThrow('another cluster')
  await expect(earlier.get(Wallet, 'a').add()).rejects.toThrow('another cluster')
  expect(await app.get(Wallet, 'a').add()).toBe(2)
})
