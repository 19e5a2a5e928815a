/** Queries between members of two releases. */
import { once } from 'node:events'
import { rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import * as current from '../../cluster/src/app/index.ts'
import type { Transaction } from '../../cluster/src/app/strict.ts'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { driverOf, hire } from './drivers.fixture.ts'
import { checkOut } from './released.ts'

test('[OQ6] members of d7cd9f5c and of this release serve the queries of each other', async () => {
  const source = await checkOut('d7cd9f5c')
  onTestFinished(() => rmSync(source, { recursive: true }))
  const released: typeof current = createRequire(import.meta.url)(join(source, 'cluster/src/app/index.ts'))
  const Item = current.actor({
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
    const app = await library.join({ ...options, actors: [Item], replicas: 3, deadlineMs: 60_000 })
    onTestFinished(() => app.leave())
    return app
  }
  // The group on n3 to n5 has no upgraded member.
  const apps = await Promise.all([current, current, released, released, released].map(start))
  const keys = Array.from({ length: 60 }, (_, at) => `k${at >> 1}${at % 2 === 0 ? '' : '-😀'}`)
  await Promise.all(keys.map((key, n) => apps[0]?.get(Item, key).set(n)))
  const keysOf = (listed: readonly { key: string }[]) => listed.map(({ key }) => key)
  const even = keys.filter((_, n) => n % 2 === 0).sort()
  for (const app of apps) expect(keysOf(await app.find(Item, 'isEven', true))).toEqual(even)
  for (const app of apps.slice(0, 2)) {
    const options = { reverse: true, limit: 25 }
    expect(keysOf(await app.list(Item, '', options))).toEqual(keys.toSorted().reverse().slice(0, 25))
    const first = await app.find(Item, 'n', { lt: 40 }, options)
    const second = await app.find(Item, 'n', { lt: 40 }, { ...options, after: first.next })
    expect(keysOf([...first, ...second])).toEqual(keys.slice(0, 40).reverse())
  }
})

test('[TQ6] [VD3] beside members of 6908c58a, a query in a transaction is refused, and a validated take works', async () => {
  const source = await checkOut('6908c58a')
  onTestFinished(() => rmSync(source, { recursive: true }))
  const released: typeof current = createRequire(import.meta.url)(join(source, 'cluster/src/app/index.ts'))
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

  await expect(
    upgraded.app.transaction(tx => (tx as Transaction).find(upgraded.Driver, 'zone', 'south')),
  ).rejects.toThrow(/queries in transactions .* need cluster version 6.*synod upgrade --confirm/)
  const hired = await Promise.all(
    [old, upgraded, old, upgraded].map((one, at) => hire(one, 'north', `d${at}`)),
  )
  expect(new Set(hired).size).toBe(1)
})
