/** Members of an application on folders that claim cluster version 7. test/releases opens the folders of real releases. */
import { once } from 'node:events'
import { globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join as inFolder } from 'node:path'
import { readLayout, storeFacts } from '@synod/cluster/config/stored-layout.ts'
import { freeBasePort } from '@synod/cluster/launcher/ports.fixture.ts'
import { adminToken } from '@synod/cluster/node/http/auth/access.ts'
import * as conversion from '@synod/cluster/upgrade/node/convert-data.ts'
import * as olderFolder from '@synod/cluster/upgrade/node/older-folder.ts'
import Database from 'better-sqlite3'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { actor } from '../../data/model/actors/definition.ts'
import { join } from './join.ts'

const Counter = actor({ type: 'counters', state: () => ({ count: 0 }), on: { add: state => ++state.count } })
const secret = 'a secret of the test'
const waiting = { timeout: 60_000 }
const names = ['a', 'b', 'c']

afterEach(() => vi.restoreAllMocks())

/** Three stopped members whose counter is 1. */
async function olderCluster() {
  const folder = mkdtempSync(inFolder(tmpdir(), 'synod-older-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const base = await freeBasePort()
  const data = (name: string) => inFolder(folder, name)
  const start = async (name: string, port = base + names.indexOf(name)) => {
    const server = createServer()
    const members = Object.fromEntries(
      names.map((one, at) => [one, `127.0.0.1:${one === name ? port : base + at}`]),
    )
    const failure = Promise.withResolvers<unknown>()
    const own = { name, members, server, secret, deadlineMs: 60_000, onFatal: failure.resolve }
    const app = await join({ actors: [Counter], data: data(name), ...own })
    await once(server.listen(port, '127.0.0.1'), 'listening')
    const stop = async () => {
      if (!server.listening) return
      await app.leave()
      server.close().closeAllConnections()
    }
    onTestFinished(stop)
    const headers = { Authorization: `Bearer ${adminToken(secret)}` }
    const get = async (path: string) =>
      (await fetch(`http://127.0.0.1:${port}/_synod${path}`, { headers })).text()
    return { app, stop, get, failed: failure.promise, add: () => app.get(Counter, 'x').add() }
  }
  const first = await Promise.all(names.map(name => start(name)))
  await first[0]?.add()
  await expect.poll(() => names.every(name => readLayout(data(name))?.id), waiting).toBe(true)
  await Promise.all(first.map(({ stop }) => stop()))
  for (const name of names) {
    const database = new Database(inFolder(data(name), 'node.db'))
    database.pragma('user_version = 13')
    database.close()
    storeFacts(data(name), { written: 7 }, ['awaitsVersion'])
  }
  const contents = (name: string) =>
    globSync(['node.db*', 'node.commit', '*.json', 'state/*'], { cwd: data(name) })
      .sort()
      .map(file => [file, readFileSync(inFolder(data(name), file), 'base64')])
  return { base, data, start, contents, versions: () => names.map(name => readLayout(data(name))?.written) }
}

test('[LV14, LV15, LV16] members change nothing until an empty folder replaces a lost one', async () => {
  const { base, data, start, contents, versions } = await olderCluster()
  const before = ['a', 'b'].map(contents)
  const [a, b] = [await start('a'), await start('b')]
  for (const path of ['/readyz', '/admin/now', '/admin/level'])
    await expect.poll(() => a.get(path), waiting).toMatch(/0\.9\.0: c is unreachable.*lost permanently/)
  await b.stop()
  expect(['a', 'b'].map(contents)).toEqual(before)
  await start('b')
  rmSync(data('c'), { recursive: true })
  const c = await start('c', base + 3)
  expect([await a.add(), await c.add()]).toEqual([2, 3])
  await expect.poll(versions, waiting).toEqual([8, 8, 8])
  expect(JSON.parse(await a.get('/admin/level'))).toMatchObject({ level: 8, next: { release: '0.9.0' } })
}, 180_000)

test.for(['conversion', 'store', 'map.json', 'end'] as const)(
  '[LV15, LV17] a member that crashes before the %s follows the others, although one of them is down',
  { timeout: 180_000 },
  async point => {
    const { data, start, versions } = await olderCluster()
    const crash = new Error('the process has crashed')
    const crashAt = (reached: typeof point, folder: string): void => {
      if (reached === point && folder === data('a')) throw crash
    }
    const { convertData } = conversion
    const { raiseFolder } = olderFolder
    vi.spyOn(conversion, 'convertData').mockImplementation(async (storage, own, log) => {
      // Until then, the others may need to hear from this member.
      if (own.folder === data('a')) await expect.poll(() => versions().slice(1), waiting).toEqual([8, 8])
      crashAt('conversion', own.folder)
      return convertData(storage, own, log)
    })
    vi.spyOn(olderFolder, 'raiseFolder').mockImplementation((folder, storage, older) => {
      const raise = (version: number): void => {
        crashAt('store', folder)
        storage.raise?.(version)
        crashAt('map.json', folder)
      }
      raiseFolder(folder, { raise }, older)
      crashAt('end', folder)
    })
    const [a, b, c] = [await start('a'), await start('b'), await start('c')]
    expect(await a.failed).toMatchObject({ cause: crash })
    await a.stop()
    expect(versions()).toEqual([point === 'end' ? 8 : 7, 8, 8])
    expect(await b.add()).toBe(2)
    await c.stop()
    vi.restoreAllMocks()
    expect(await (await start('a')).add()).toBe(3)
    expect(versions()).toEqual([8, 8, 8])
  },
)
