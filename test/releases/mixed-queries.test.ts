/** Queries between members of two releases. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import * as current from '../../library/src/index.ts'
import { driverOf, hire } from './drivers.fixture.ts'
import { libraryIn, previousSources } from './previous.fixture.ts'

test('[OQ6] members of two releases serve the queries of each other', async () => {
  const source = await previousSources()
  const released = libraryIn(source)
  const itemOf = ({ actor }: typeof current) =>
    actor({
      type: 'items',
      state: () => ({ n: -1 }),
      index: { n: item => item.n, isEven: item => item.n % 2 === 0 },
      on: {
        set(item, n: number) {
          item.n = n
        },
      },
    })
  const base = await freeBasePort()
  const members = Object.fromEntries([0, 1, 2, 3, 4].map(at => [`n${at + 1}`, `127.0.0.1:${base + at}`]))
  const start = async (library: typeof current, at: number) => {
    const server = createServer()
    onTestFinished(() => void server.close())
    await once(server.listen(base + at, '127.0.0.1'), 'listening')
    const name = `n${at + 1}`
    const options = { name, members, server, data: join(source, name), secret: 'a secret of the test' }
    const Item = itemOf(library)
    const app = await library.join({ ...options, actors: [Item], replicas: 3, deadlineMs: 60_000 })
    onTestFinished(() => app.leave())
    return { app, Item, range: library.range }
  }
  // The group on n3 to n5 has no upgraded member.
  const apps = await Promise.all([current, current, released, released, released].map(start))
  const keys = Array.from({ length: 60 }, (_, at) => `k${at >> 1}${at % 2 === 0 ? '' : '-😀'}`)
  for (const [at, { app, Item }] of apps.entries())
    await Promise.all(keys.map((key, n) => n % apps.length === at && app.get(Item, key).set(n)))
  const keysOf = (listed: readonly { key: string }[]) => listed.map(({ key }) => key)
  const even = keys.filter((_, n) => n % 2 === 0).sort()
  for (const { app, Item, range } of apps) {
    expect(keysOf(await app.find(Item, 'isEven', true))).toEqual(even)
    expect(await app.count(Item, 'isEven', true)).toBe(even.length)
    const options = { reverse: true, limit: 25 }
    expect(keysOf(await app.list(Item, '', options))).toEqual(keys.toSorted().reverse().slice(0, 25))
    const first = await app.find(Item, 'n', range({ lt: 40 }), options)
    const second = await app.find(Item, 'n', range({ lt: 40 }), { ...options, after: first.next })
    expect(keysOf([...first, ...second])).toEqual(keys.slice(0, 40).reverse())
  }
})

test('[VD3] queries in the transactions of two releases detect the matches that the other writes', async () => {
  const source = await previousSources()
  const released = libraryIn(source)
  const base = await freeBasePort()
  const members = Object.fromEntries([0, 1, 2].map(at => [`n${at + 1}`, `127.0.0.1:${base + at}`]))
  const running = new Set<() => Promise<void>>()
  onTestFinished(async () => void (await Promise.all([...running].map(stop => stop()))))
  const start = async (library: typeof current, at: number) => {
    const server = createServer()
    await once(server.listen(base + at, '127.0.0.1'), 'listening')
    const name = `n${at + 1}`
    const Driver = driverOf(library)
    const options = { name, members, server, data: join(source, name), secret: 'a secret of the test' }
    const app = await library.join({ ...options, actors: [Driver], deadlineMs: 60_000 })
    const stop = async (): Promise<void> => {
      running.delete(stop)
      await app.leave()
      server.close().closeAllConnections()
    }
    running.add(stop)
    return { app, Driver, stop }
  }
  const [first, old] = await Promise.all([start(released, 0), start(released, 1), start(released, 2)])
  await expect.poll(() => hire(old, 'south', 'ann')).toBe('ann')
  await first.stop()
  const upgraded = await start(current, 0)
  await expect.poll(() => hire(upgraded, 'south', 'bob')).toBe('ann')

  const hired = await Promise.all(
    [old, upgraded, old, upgraded].map((one, at) => hire(one, 'north', `d${at}`)),
  )
  expect(new Set(hired).size).toBe(1)
})
