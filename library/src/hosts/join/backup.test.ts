/** An application whose one process becomes three, with everything that it had. */
import { once } from 'node:events'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import { tmpdir } from 'node:os'
import { join as inFolder } from 'node:path'
import { rangesIn } from '@synod/cluster/backup/catalog.ts'
import { freeBasePort } from '@synod/cluster/launcher/ports.fixture.ts'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { actor } from '../../data/model/actors/definition.ts'
import { join } from './join.ts'
import type { Joined } from './member.ts'

const Counter = actor({
  type: 'counters',
  state: () => ({ count: 0, rung: 0 }),
  timers: {
    ring(state) {
      state.rung += 1
    },
  },
  on: {
    add: state => ++state.count,
    later(state, ms: number, { timer }) {
      timer('ring', ms)
      return state.rung
    },
    rung: state => state.rung,
  },
})

let folder: string
let servers: Server[]
let apps: Joined[]
beforeEach(() => {
  folder = mkdtempSync(inFolder(tmpdir(), 'synod-app-'))
  servers = []
  apps = []
})
afterEach(async () => {
  await Promise.all(apps.map(app => app.leave()))
  for (const server of servers) server.close()
  rmSync(folder, { recursive: true })
})

test('[BU5] one process becomes three, with its actors and their timers', async () => {
  const file = inFolder(folder, 'a.synod')
  const one = await join({ actors: [Counter], data: inFolder(folder, 'alone'), deadlineMs: 60_000 })
  const counter = one.get(Counter, 'a')
  for (let calls = 0; calls < 3; calls++) await counter.add()
  await counter.later(500)
  await one.backup(file)
  await one.leave()

  const base = await freeBasePort()
  const members = Object.fromEntries(['a', 'b', 'c'].map((name, at) => [name, `127.0.0.1:${base + at}`]))
  apps = await Promise.all(
    Object.keys(members).map(async (name, at) => {
      const server = createServer()
      servers.push(server)
      await once(server.listen(base + at, '127.0.0.1'), 'listening')
      const own = { name, members, server, secret: 'a secret of the test', restore: file }
      return join({ actors: [Counter], data: inFolder(folder, name), deadlineMs: 120_000, ...own })
    }),
  )
  const counts = await Promise.all(apps.map(app => app.get(Counter, 'a').add()))
  expect(counts.sort()).toEqual([4, 5, 6])
  await expect.poll(() => apps[0]?.get(Counter, 'a').rung()).toBe(1)
})

test('[BU9] one process goes back to a moment', async () => {
  const backups = inFolder(folder, 'backups')
  const one = await join({
    actors: [Counter],
    data: inFolder(folder, 'one'),
    deadlineMs: 60_000,
    backup: { folder: backups, momentsMs: 1_000 },
  })
  apps = [one]
  expect(existsSync(backups)).toBe(true)
  const counter = one.get(Counter, 'a')
  await counter.add()
  const moment = async () => {
    // The times of moments are rounded up to a second.
    const afterMs = Date.now() + 1_000
    const found = async () => Math.max(...(await rangesIn(backups)).map(({ toMs }) => toMs))
    await expect.poll(() => found().catch(() => 0)).toBeGreaterThan(afterMs)
    const atMs = await found()
    await expect.poll(() => Date.now()).toBeGreaterThan(atMs)
    return atMs
  }
  const atMs = await moment()
  await counter.add()
  await moment()
  const at = new Date(atMs)
  const again = await join({
    actors: [Counter],
    data: inFolder(folder, 'again'),
    restore: backups,
    at,
    deadlineMs: 60_000,
  })
  apps.push(again)
  expect(await again.get(Counter, 'a').add()).toBe(2)
  const options = { actors: [Counter], data: inFolder(folder, 'none'), restore: backups }
  await expect(join({ ...options, at: 'noon' })).rejects.toThrow('at: "noon" is not a time such as 10:01')
})
