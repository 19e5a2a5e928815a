/** Members and clients whose code does not fit the data, over real sockets. */
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { freeBasePort } from '@synod/cluster/launcher/ports.fixture.ts'
import { adminToken } from '@synod/cluster/node/http/auth/access.ts'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { IncompatibleDefinition } from '../../data/model/actors/unreadable.ts'
import { define, keysOf, type LooseState } from '../../data/queries/loose-types.fixture.ts'
import { connect, counter, type JoinOptions, join } from '../../index.ts'

const secret = 'a secret of the test'
const logger = { info: () => undefined, warn: () => undefined, error: () => undefined }
const release = (state: LooseState, more = {}) => define({ state: () => state, ...more })
const Text = release({ total: '' })
const Sum = release({ total: 0 })

let folder: string
const cleanups: (() => unknown)[] = []
beforeEach(() => {
  folder = mkdtempSync(`${tmpdir()}/synod-refusal-`)
})
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup()
  rmSync(folder, { recursive: true })
})

async function start(actors: JoinOptions['actors'], more: Partial<JoinOptions> = {}) {
  const app = await join({
    actors,
    data: `${folder}/${more.name}`,
    deadlineMs: 60_000,
    secret,
    logger,
    ...more,
  })
  cleanups.push(() => app.leave())
  return app
}

async function listen(port: number) {
  const server = createServer()
  await once(server.listen(port, '127.0.0.1'), 'listening')
  cleanups.push(() => server.close().closeAllConnections())
  return server
}

test('[SC11] a refused start or reload records nothing, and leaves the running code in place', async () => {
  const other = (state: LooseState) => release(state, { type: 'others' })
  const Other = other({ name: '' })
  const app = await start([Text, Other])
  for (const type of [Text, Other]) await app.get(type, 'a').create({})
  const unfit = [Sum, other({ name: '', age: 0 })]
  await expect(start(unfit)).rejects.toThrow(
    /issues "a" cannot be read: total is a string.*migrations: { 2:.*\n.*delete their data folders/,
  )
  expect(await app.get(Text, 'a').update({ total: '20' })).toEqual({ total: '20' })
  await app.leave()
  await expect(start(unfit)).rejects.toThrow(IncompatibleDefinition)
  const next = await start([other({ name: '', rank: 0 })])
  await expect(
    next.transaction(tx => tx.get(Sum, 'a').get()),
    'it is not registered',
  ).rejects.toThrow(IncompatibleDefinition)
  expect((await next.check({ actors: [Sum] })).problems).toContainEqual(
    expect.objectContaining({ kind: 'fieldType' }),
  )
  await next.transaction(tx => tx.get(Text, 'a').delete())
  await start([Sum])
  expect(await next.get(Sum, 'a').create({})).toEqual({ total: 0 })
})

test('[SC2, SC5] a type that only transactions have written is recorded', async () => {
  const app = await start([])
  await app.transaction(tx => tx.get(Text, 'a').create({ total: '20' }))
  await expect(app.transaction(tx => tx.get(Sum, 'a').get())).rejects.toThrow(IncompatibleDefinition)
})

test('[SC5] an actor that has only counters counts as stored', async () => {
  const counting = (name: string) =>
    define({
      state: () => ({ [name]: counter(0) }),
      alwaysStore: false,
      on: { create: (state: Record<string, { add(amount: number): void }>) => void state[name]?.add(5) },
    })
  const [Views, Visits] = [counting('views'), counting('visits')]
  const app = await start([Views])
  await app.get(Views, 'a').create({})
  expect((await app.check({ actors: [Visits] })).problems).toMatchObject([{ kind: 'renamed' }])
  await expect(start([Visits])).rejects.toThrow('A counter or a collection cannot be renamed')
})

test('[SC11] a client is refused, and so is a definition that is added to it', async () => {
  const port = await freeBasePort()
  const member = await start([Text], { server: await listen(port) })
  await member.get(Text, 'a').create({})
  const options = {
    urls: [`http://127.0.0.1:${port}`],
    token: adminToken(secret),
    logger,
    deadlineMs: 60_000,
  }
  const use = async (type: typeof Sum) => {
    const client = await connect({ ...options, actors: [type] })
    cleanups.push(client.close)
    return client.get(type, 'a').get()
  }
  await expect(use(Sum)).rejects.toThrow(IncompatibleDefinition)
  expect(await use(Text)).toEqual({ total: '' })
  await expect(use(Sum)).rejects.toThrow(IncompatibleDefinition)
})

test('[SC11] a member that starts without a quorum runs no call, and shuts down once it is refused', async () => {
  const port = await freeBasePort()
  const members = Object.fromEntries(['a', 'b', 'c'].map((name, at) => [name, `127.0.0.1:${port + at}`]))
  const servers = { a: await listen(port), b: await listen(port + 1), c: await listen(port + 2) }
  const member = (name: keyof typeof servers, ...actors: JoinOptions['actors']) =>
    start(actors, { name, members, server: servers[name] })
  const before = [await member('a', Text), await member('b', Text), await member('c', Text)] as const
  await before[0].ready
  await before[0].get(Text, 'a').create({ total: '20' })
  await expect
    .poll(async () => (await before[0].check({ actors: [Sum] })).problems.at(-1)?.kind)
    .toBe('fieldType')
  for (const app of before) await app.leave()

  const Other = release({}, { type: 'others' })
  const unfit = await member('a', Sum, Other)
  const outcomes = Promise.allSettled([
    unfit.get(Sum, 'a').update({ total: 25 }),
    unfit.get(Other, 'a').create({}),
    unfit.ready,
  ])
  const running = await member('b', Text)
  expect(await outcomes).toMatchObject(Array(3).fill({ reason: { code: IncompatibleDefinition.code } }))
  await member('c', Text)
  expect([await running.get(Text, 'a').get(), await running.count(Other)]).toEqual([{ total: '20' }, 0])
})

test('[SC9] the stored indexes of a member have the kept default after each restart', async () => {
  const index = { field: 'rank', computed: (state: LooseState) => state.rank }
  const ranked = (rank: number) => release({ total: '', rank }, { index, indexIds: { computed: 'one' } })
  const first = await start([Text])
  await first.get(Text, 'old').create({})
  await first.leave()
  for (const type of [ranked(1), ranked(2), ranked(2)]) {
    const app = await start([type])
    for (const name of Object.keys(index))
      expect([keysOf(await app.find(type, name, 1)), await app.count(type, name, 2)]).toEqual([['old'], 0])
    await app.leave()
  }
})
