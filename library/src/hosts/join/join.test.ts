import { once } from 'node:events'
import { mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import { tmpdir } from 'node:os'
import { join as inFolder } from 'node:path'
import { freeBasePort } from '@synod/cluster/launcher/ports.fixture.ts'
import { afterEach, expect, test } from 'vitest'
import { actor } from '../../data/model/actors/definition.ts'
import { saga } from '../../runs/journal/definition.ts'
import { join } from './join.ts'
import type { JoinOptions } from './join-options.ts'
import type { Joined } from './member.ts'

const Counter = actor({ type: 'counters', state: () => ({ count: 0 }), on: { add: state => ++state.count } })

const apps: Joined[] = []
const servers: Server[] = []
const folders: string[] = []
afterEach(async () => {
  await stopAll()
  for (const folder of folders.splice(0)) rmSync(folder, { recursive: true })
})

/** A new cluster of three, none of which has started. */
async function three() {
  const base = await freeBasePort()
  const folder = mkdtempSync(inFolder(tmpdir(), 'synod-join-'))
  folders.push(folder)
  const names = ['n1', 'n2', 'n3']
  const members = Object.fromEntries(names.map((name, at) => [name, `127.0.0.1:${base + at}`]))
  const dataOf = (name: string) => inFolder(folder, name)
  const start = async (name: string, more: Partial<JoinOptions> = {}) => {
    const server = createServer()
    await once(server.listen(base + names.indexOf(name), '127.0.0.1'), 'listening')
    servers.push(server)
    const data = dataOf(name)
    const app = await join({
      name,
      members,
      server,
      data,
      secret: 'a secret of the test',
      actors: [Counter],
      deadlineMs: 120_000,
      ...more,
    })
    apps.push(app)
    return app
  }
  return { start, dataOf }
}

async function stopAll(): Promise<void> {
  await Promise.all(apps.splice(0).map(app => app.leave()))
  for (const server of servers.splice(0)) server.close()
}

test('[AP26] a call before the first start is complete says who is missing', async () => {
  const { start } = await three()
  const first = await start('n1', { deadlineMs: 300 })
  await expect(first.get(Counter, 'a').add()).rejects.toThrow(
    'it is waiting for one of n2 and n3; no changes were applied',
  )
  await start('n2')
  await expect
    .poll(() => first.get(Counter, 'a').add().catch(String))
    .toContain('requires all its nodes: start n3')
  const third = await start('n3')
  expect(await third.get(Counter, 'a').add()).toBe(1)
})

test('[AM20] [AM21] two of three members whose folders were emptied do not count from 1 again', async () => {
  const { start, dataOf } = await three()
  const [first] = await Promise.all(['n1', 'n2', 'n3'].map(name => start(name)))
  for (let count = 1; count <= 9; count++) expect(await first?.get(Counter, 'a').add()).toBe(count)
  await stopAll()
  renameSync(dataOf('n1'), `${dataOf('n1')}.away`)
  rmSync(dataOf('n2'), { recursive: true })

  const emptied = await Promise.all(['n1', 'n2'].map(name => start(name, { deadlineMs: 1_500 })))
  await expect.poll(() => emptied[0]?.get(Counter, 'a').add().catch(String)).toContain('start n3')
  await start('n3')
  await expect
    .poll(() => emptied[0]?.get(Counter, 'a').add().catch(String))
    .toContain('n1 and n2 have lost their data')
  await stopAll()

  rmSync(dataOf('n1'), { recursive: true })
  renameSync(`${dataOf('n1')}.away`, dataOf('n1'))
  const [again] = await Promise.all(['n1', 'n2', 'n3'].map(name => start(name)))
  expect(await again?.get(Counter, 'a').add()).toBe(10)
})

test('[AM20] with `begin`, a majority begins without the others', async () => {
  const { start } = await three()
  const first = await start('n1', { begin: true })
  await start('n2')
  expect(await first.get(Counter, 'a').add()).toBe(1)
})

test('[SG14] the log of a process says why a step is tried again', async () => {
  const data = mkdtempSync(inFolder(tmpdir(), 'synod-join-'))
  folders.push(data)
  let attempts = 0
  const call = () => (++attempts === 1 ? Promise.reject(new Error('no paper')) : Promise.resolve('sent'))
  const Sending = saga({ type: 'sendings', steps: { send: { call } } })
  const app = await join({ actors: [], runs: [Sending], data, deadlineMs: 120_000 })
  apps.push(app)
  expect(await app.run(Sending, 'a', {})).toEqual({ send: 'sent' })
  await expect
    .poll(() => readFileSync(inFolder(data, 'node.log'), 'utf8'))
    .toContain('saga sendings a: step send failed: no paper')
})
