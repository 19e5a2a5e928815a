/** An application that started with one process, and has grown since. */
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join as inFolder } from 'node:path'
import { readLayout } from '@synod/cluster/config/stored-layout.ts'
import { freeBasePort } from '@synod/cluster/launcher/ports.fixture.ts'
import { adminToken } from '@synod/cluster/node/http/auth/access.ts'
import { expect, onTestFinished, test } from 'vitest'
import { actor } from '../../data/model/actors/definition.ts'
import { join } from './join.ts'
import type { JoinOptions } from './join-options.ts'

const Counter = actor({ type: 'counters', state: () => ({ count: 0 }), on: { add: state => ++state.count } })

const secret = 'a secret of the test'

async function grow(founderOptions: Partial<JoinOptions> = {}) {
  const folder = mkdtempSync(inFolder(tmpdir(), 'synod-founder-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const base = await freeBasePort()
  const members = { a: `127.0.0.1:${base}` }
  const later = { b: `127.0.0.1:${base + 1}`, c: `127.0.0.1:${base + 2}` }
  const start = async (name: string, options: Partial<JoinOptions> = {}) => {
    const server = createServer()
    const own = { name, members, server, secret, deadlineMs: 60_000 }
    const app = await join({ actors: [Counter], data: inFolder(folder, name), ...own, ...options })
    await once(server.listen(base + 'abcd'.indexOf(name), '127.0.0.1'), 'listening')
    const stop = async () => {
      if (!server.listening) return
      await app.leave()
      server.close().closeAllConnections()
    }
    onTestFinished(stop)
    return { app, stop, add: () => app.get(Counter, 'x').add() }
  }
  const a = await start('a', founderOptions)
  const restore = inFolder(folder, 'old.synod')
  await a.add()
  await a.app.backup(restore)
  const b = await start('b', { address: later.b })
  const c = await start('c', { address: later.c })
  const replicas = () =>
    Object.values(readLayout(inFolder(folder, 'b'))?.present?.groups ?? {}).map(group => group.members.length)
  await expect.poll(() => Math.min(...replicas()), { timeout: 60_000 }).toBe(3)
  expect(await b.add()).toBe(2)
  return { folder, base, later, restore, start, a, b, c }
}

test('[ME12, ME15, BU32] the only founding member recovers from an empty disk', async () => {
  const { folder, later, restore, start, a, b } = await grow()
  await a.stop()
  let count = 2
  for (const options of [{ later, restore }, { restore }, {}]) {
    rmSync(inFolder(folder, 'a'), { recursive: true })
    const emptied = await start('a', options)
    expect(await emptied.add()).toBe(++count)
    expect(await b.add()).toBe(++count)
    await emptied.stop()
  }
})

test('[ME21, ME23, ME24] neither a second cluster nor a replaced process accepts calls', async () => {
  const { folder, base, later, start, a, ...others } = await grow()
  const waiting = { timeout: 60_000 }
  const witnesses = () => readLayout(inFolder(folder, 'b'))?.present?.witnesses?.flat().sort().join('')
  await expect.poll(witnesses, waiting).toBe('abc')
  await Promise.all([a.stop(), others.b.stop(), others.c.stop()])
  const second = await start('a', { data: inFolder(folder, 'empty') })
  expect(await second.add()).toBe(1)
  const b = await start('b', { later })
  await start('c', { later })
  await expect.poll(() => second.add().catch(String), waiting).toMatch(/^Unavailable.*second cluster/)
  expect(await b.add()).toBe(3)
  await second.stop()

  const drainA = async (leaves: boolean): Promise<number> => {
    const headers = { Authorization: `Bearer ${adminToken(secret)}`, 'Content-Type': 'application/json' }
    const body = JSON.stringify({ node: 'a', leaves })
    return (
      await fetch(`http://${later.b}/_synod/admin/nodes?replaced=true`, { method: 'POST', headers, body })
    ).status
  }
  await start('d', { later: { ...later, d: `127.0.0.1:${base + 3}` } })
  await expect.poll(() => drainA(true), waiting).toBe(200)
  await expect.poll(witnesses, waiting).toBe('bcd')
  const returned = await start('a')
  await expect(returned.add()).rejects.toThrow('a was replaced')
  await expect.poll(() => drainA(false), waiting).toBe(200)
  await expect.poll(() => returned.add().catch(String), waiting).toBe(4)
}, 240_000)

test('[ME7, ME20] a leftover restore option stops the second cluster, and a drained process rejoins', async () => {
  const source = mkdtempSync(inFolder(tmpdir(), 'synod-source-'))
  onTestFinished(() => rmSync(source, { recursive: true }))
  const restore = inFolder(source, 'first.synod')
  const first = await join({ actors: [Counter], data: inFolder(source, 'data') })
  await first.get(Counter, 'other').add()
  await first.backup(restore)
  await first.leave()

  const { folder, base, later, start, a, b, c } = await grow({ restore })
  const waiting = { timeout: 60_000 }
  const witnesses = () => readLayout(inFolder(folder, 'b'))?.present?.witnesses?.flat().sort().join('')
  await expect.poll(witnesses, waiting).toBe('abc')
  await Promise.all([a.stop(), b.stop(), c.stop()])
  const second = await start('a', { data: inFolder(folder, 'empty'), restore })
  expect(await second.add()).toBe(1)
  for (const name of ['b', 'c']) await start(name, { later })
  await expect.poll(() => second.add().catch(String), waiting).toMatch(/^Unavailable.*second cluster/)
  await second.stop()

  await start('d', { later: { ...later, d: `127.0.0.1:${base + 3}` } })
  const headers = { Authorization: `Bearer ${adminToken(secret)}`, 'Content-Type': 'application/json' }
  const drain = { method: 'POST', headers, body: JSON.stringify({ node: 'a', leaves: true }) }
  await expect
    .poll(async () => (await fetch(`http://${later.b}/_synod/admin/nodes`, drain)).ok, waiting)
    .toBe(true)
  await expect.poll(witnesses, waiting).toBe('bcd')
  expect(await (await start('a')).add()).toBe(3)
  await expect.poll(witnesses, waiting).toBe('abcd')
}, 240_000)
