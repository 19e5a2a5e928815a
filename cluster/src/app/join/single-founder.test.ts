/** An application that started with one process, and has grown since. */
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join as inFolder } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { readLayout } from '../../config/stored-layout.ts'
import { freeBasePort } from '../../launcher/ports.fixture.ts'
import { actor } from '../model/actors/definition.ts'
import { join } from './join.ts'
import type { JoinOptions } from './join-options.ts'

const Counter = actor({ type: 'counters', state: () => ({ count: 0 }), on: { add: state => ++state.count } })

test('[ME12, ME15, BU32] the only founding member recovers from an empty disk', async () => {
  const folder = mkdtempSync(inFolder(tmpdir(), 'synod-founder-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const base = await freeBasePort()
  const members = { a: `127.0.0.1:${base}` }
  const later = { b: `127.0.0.1:${base + 1}`, c: `127.0.0.1:${base + 2}` }
  const start = async (name: string, options: Partial<JoinOptions> = {}) => {
    const server = createServer()
    const own = { name, members, server, secret: 'a secret of the test', deadlineMs: 60_000 }
    const app = await join({ actors: [Counter], data: inFolder(folder, name), ...own, ...options })
    await once(server.listen(base + 'abc'.indexOf(name), '127.0.0.1'), 'listening')
    const stop = async () => {
      if (!server.listening) return
      await app.leave()
      server.close().closeAllConnections()
    }
    onTestFinished(stop)
    return { app, stop, add: () => app.get(Counter, 'x').add() }
  }
  const a = await start('a')
  const restore = inFolder(folder, 'old.synod')
  await a.add()
  await a.app.backup(restore)
  const b = await start('b', { address: later.b })
  await start('c', { address: later.c })
  const replicas = () =>
    Object.values(readLayout(inFolder(folder, 'b'))?.present?.groups ?? {}).map(group => group.members.length)
  await expect.poll(() => Math.min(...replicas()), { timeout: 60_000 }).toBe(3)
  expect(await b.add()).toBe(2)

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
