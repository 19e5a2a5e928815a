/** Members whose `restore` option stays in their configuration. */
import { once } from 'node:events'
import { mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join as inFolder } from 'node:path'
import { readLayout } from '@synod/cluster/config/stored-layout.ts'
import { freeBasePort } from '@synod/cluster/launcher/ports.fixture.ts'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { actor } from '../../data/model/actors/definition.ts'
import { join } from './join.ts'
import type { JoinOptions } from './join-options.ts'

const Counter = actor({ type: 'counters', state: () => ({ count: 0 }), on: { add: state => ++state.count } })
const running = new Map<string, () => Promise<void>>()
const at = (name: string) => inFolder(folder, name)
const timelineOf = (name: string) => readLayout(at(name))?.timeline
let folder: string
let members: Record<string, string>

beforeEach(async () => {
  folder = mkdtempSync(inFolder(tmpdir(), 'synod-timelines-'))
  const base = await freeBasePort()
  members = Object.fromEntries(['a', 'b', 'c'].map((name, index) => [name, `127.0.0.1:${base + index}`]))
  const one = await join({ actors: [Counter], data: at('original') })
  await one.get(Counter, 'x').add()
  await one.backup(at('x.synod'))
  await one.leave()
})
afterEach(async () => {
  await stop(...running.keys())
  rmSync(folder, { recursive: true })
})

async function start(name: string, options: Partial<JoinOptions> = {}) {
  const server = createServer()
  const own = { name, members, server, secret: 'a secret of the test', restore: at('x.synod') }
  const app = await join({ actors: [Counter], data: at(name), deadlineMs: 60_000, ...own, ...options })
  await once(server.listen(Number(members[name]?.split(':')[1]), '127.0.0.1'), 'listening')
  running.set(name, async () => {
    running.delete(name)
    await app.leave()
    server.close().closeAllConnections()
  })
  return app.get(Counter, 'x')
}
const stop = (...names: string[]) => Promise.all(names.map(name => running.get(name)?.()))
const readiness = (name: string) =>
  expect.poll(async () => (await fetch(`http://${members[name]}/_synod/readyz`)).text(), { timeout: 60_000 })
const brief = { deadlineMs: 500 }

test('[BU30, BU31, BU32, BU33] two emptied members never serve the backup again', async () => {
  const first = [await start('a'), await start('b'), await start('c')]
  for (const counter of first) await counter.add()
  const timeline = timelineOf('a')
  expect(timeline?.name).toMatch(/^restore-/)
  await stop('a', 'b', 'c')
  for (const name of ['a', 'b']) renameSync(at(name), at(`${name}-unmounted`))
  await start('a', brief)
  const emptied = await start('b', brief)
  await readiness('a').toContain('the restore waits for c,')
  await expect(emptied.add()).rejects.toThrow('the restore waits for')
  await start('c')
  await readiness('a').toContain('a and b have lost their data')

  await stop('a', 'b')
  rmSync(at('b'), { recursive: true })
  renameSync(at('b-unmounted'), at('b'))
  rmSync(at('x.synod'))
  await start('b')
  expect(await (await start('a')).add()).toBe(5)
  expect(['a', 'b', 'c'].map(timelineOf)).toEqual([timeline, timeline, timeline])
})

test('[BU6, BU33] a member without the backup recovers, and one that was restarted while it waited restores', async () => {
  await start('b', brief)
  await stop('b')
  const a = await start('a', { restore: undefined })
  await start('b')
  await start('c')
  expect(await a.add()).toBe(2)
})

test('[BU30, BU31] with begin, a majority starts another timeline, which a member joins only when empty', async () => {
  for (const counter of [await start('a'), await start('b'), await start('c')]) await counter.add()
  await stop('a', 'b', 'c')
  for (const name of ['a', 'b']) rmSync(at(name), { recursive: true })
  await start('a', { begin: true })
  expect(await (await start('b', { begin: true })).add()).toBe(2)
  expect(timelineOf('a')?.id).not.toBe(timelineOf('c')?.id)
  await start('c', brief)
  await expect.poll(() => readFileSync(at('c/node.log'), 'utf8')).toContain('wrong timeline')
  await stop('c')
  rmSync(at('c'), { recursive: true })
  expect(await (await start('c')).add()).toBe(3)
})
