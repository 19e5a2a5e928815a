/** The fence of a real member, on each path that a client can take. */
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join as inFolder } from 'node:path'
import * as host from '@synod/cluster/node/host.ts'
import { adminToken } from '@synod/cluster/node/http/auth/access.ts'
import { expect, onTestFinished, test, vi } from 'vitest'
import { actor } from '../../data/model/actors/definition.ts'
import { saga } from '../../runs/journal/definition.ts'
import { connect } from '../connect/connect.ts'
import { join } from './join.ts'

const reason = 'the lease has expired'
const rejected = { name: 'Unavailable', message: expect.stringContaining(reason) }
const inDoubt = { name: 'IndefiniteError', message: expect.stringContaining(reason) }

async function start() {
  const effects: string[] = []
  const state = { isClosed: false }
  const Counter = actor({
    type: 'counters',
    state: () => ({ count: 0 }),
    timers: { ring: () => void effects.push(state.isClosed ? 'fenced timer' : 'timer') },
    on: { add: counter => ++counter.count, arm: (_counter, _args, { timer }) => timer('ring', 200) },
  })
  const Order = saga({
    type: 'orders',
    steps: {
      first: { call: () => void Object.assign(state, { isClosed: true }) },
      second: { call: () => void effects.push(state.isClosed ? 'fenced step' : 'step') },
    },
  })
  const folder = mkdtempSync(inFolder(tmpdir(), 'synod-fence-'))
  const server = createServer()
  const secret = 'a secret of the test'
  const started = vi.spyOn(host, 'startHost')
  const data = inFolder(folder, 'data')
  const app = await join({ actors: [Counter], runs: [Order], data, server, secret, drainMs: 600_000 })
  const hosted: host.HostedNode = await started.mock.results.at(-1)?.value
  hosted.fence.addCondition(() => (state.isClosed ? reason : undefined))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(async () => {
    await app.leave()
    server.close().closeAllConnections()
    rmSync(folder, { recursive: true })
  })
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/_synod`
  const token = adminToken(secret)
  const get = async (path: string): Promise<[number, string]> => {
    const response = await fetch(url + path, { headers: { Authorization: `Bearer ${token}` } })
    return [response.status, await response.text()]
  }
  await app.get(Counter, 'x').add()
  return { app, hosted, state, effects, Counter, Order, folder, url, token, get }
}

test('[ND70, ND73] a fenced member rejects data requests, and still serves its operator', async () => {
  const { app, hosted, Counter, folder, url, token, get } = await start()
  const client = await connect({ actors: [Counter], urls: [url], token, deadlineMs: 3_000 })
  onTestFinished(() => client.close())
  hosted.fence.addCondition(() => reason)
  const calls = [app, client].flatMap(caller => [
    caller.get(Counter, 'x').add(),
    caller.read(Counter, 'x', { maxAgeMs: 60_000 }),
    caller.list(Counter, ''),
    caller.transaction(tx => tx.get(Counter, 'x').add()),
  ])
  await Promise.all(calls.map(call => expect(call).rejects.toMatchObject(rejected)))
  await expect(app.watch(Counter, 'x').next()).rejects.toMatchObject(rejected)
  for (const path of ['/readyz', '/kv/app/x', '/app/types'])
    expect(await get(path)).toEqual([503, expect.stringContaining(reason)])
  expect(await get('/admin/now')).toEqual([200, expect.stringContaining(reason)])
  expect(await get('/metrics')).toContain(200)
  await app.backup(inFolder(folder, 'last.synod'))
})

test('[ND71] a commit in flight is not acknowledged, and an idle subscription ends', async () => {
  const { app, hosted, state, Counter } = await start()
  const updates = app.watch(Counter, 'idle')
  await updates.next()
  const ended = expect(updates.next()).rejects.toMatchObject(rejected)
  const ask = hosted.running.ask.bind(hosted.running)
  vi.spyOn(hosted.running, 'ask').mockImplementation((to, message, timeoutMs) => {
    state.isClosed ||= JSON.stringify(message).includes('"count":2')
    return ask(to, message, timeoutMs)
  })
  await expect(app.get(Counter, 'x').add()).rejects.toMatchObject(inDoubt)
  await ended
})

test('[ND72, ND73] timers and steps wait for the fence to open, and a shutdown does not', async () => {
  const { app, state, effects, Counter, Order } = await start()
  await app.get(Counter, 'x').arm()
  await expect(app.run(Order, 'a', {})).rejects.toMatchObject(inDoubt)
  state.isClosed = false
  await expect.poll(() => new Set(effects), { timeout: 60_000 }).toEqual(new Set(['step', 'timer']))
  await expect(app.run(Order, 'b', {})).rejects.toMatchObject(inDoubt)
  await app.leave()
})

test('[ND71] an open subscription outlasts a temporary closure, and ends normally in a shutdown', async () => {
  const { app, hosted, Counter } = await start()
  const updates = app.watch(Counter, 'x')
  await updates.next()
  let isClosed = true
  hosted.fence.addCondition(() => (isClosed ? reason : undefined), 'info')
  const update = updates.next()
  await expect(app.watch(Counter, 'x').next()).rejects.toMatchObject(rejected)
  isClosed = false
  await app.get(Counter, 'x').add()
  expect(await update).toMatchObject({ done: false })
  isClosed = true
  const [last] = await Promise.all([updates.next(), app.leave()])
  expect(last.done).toBe(true)
})
