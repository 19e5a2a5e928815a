/** Clients and the CLI of releases since 0.4.0 with an application at the newest cluster version. */
import { rmSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { newestClusterVersion } from '@synod/runtime/host'
import { expect, onTestFinished, test } from 'vitest'
import * as current from '../../cluster/src/app/index.ts'
import { adminToken } from '../../cluster/src/node/http/auth/access.ts'
import { runProgram } from '../processes/cluster.fixture.ts'
import { expectClusterVersion } from './club.fixture.ts'
import { outputOf } from './commands.ts'
import { type Dispatcher, driverOf, hire } from './drivers.fixture.ts'
import { Offices, officeToday, secret } from './offices.ts'
import { checkOut } from './released.ts'

/** `keys` receives the idempotency key of each call. The first call is declined. */
async function connectWith(library: typeof current, url: string, worker: boolean, keys: string[]) {
  const { actor, connect, Impossible, queue, workflow } = library
  const Till = actor({ type: 'tills', state: () => ({ sales: 0 }), on: { sell: till => ++till.sales } })
  const Cards = queue({ name: 'cards', concurrency: 1 })
  const Receipt = workflow({
    type: 'receipts',
    run: ctx => ctx.transaction('sell', tx => tx.get(Till, 'a').sell()),
  })
  const Sale = workflow({
    type: 'sales',
    async run(ctx) {
      const charge = async ({ key, emit }: current.WorkflowStepContext): Promise<void> => {
        if (keys.push(key) === 1) throw new Impossible('declined')
        await emit('paid')
      }
      await ctx.step('charge', charge, { queue: Cards })
      return [await ctx.receive('collected'), await ctx.child('receipt', Receipt, {})]
    },
  })
  const options = { urls: [url], token: adminToken(secret), worker, deadlineMs: 120_000, leaseMs: 120_000 }
  const app = await connect({ ...options, actors: [Till], sagas: [Sale, Receipt] })
  onTestFinished(() => app.close())
  return { app, Sale }
}

async function startFinalized(commit: string) {
  const source = await checkOut(commit)
  onTestFinished(() => rmSync(source, { recursive: true }))
  const released: typeof current = createRequire(import.meta.url)(join(source, 'cluster/src/app/index.ts'))
  const members = new Offices(() => officeToday, join(source, 'data'), undefined, 1)
  onTestFinished(() => members.stop('SIGKILL'))
  await members.start()
  await expectClusterVersion(members, newestClusterVersion)
  return { source, released, url: members.url(0) }
}

test.each([
  ['caller', '6d6827d0'],
  ['worker', '6d6827d0'],
  ['caller', '6908c58a'],
  ['worker', '6908c58a'],
  ['caller', '759e6106'],
  ['worker', '759e6106'],
])('a %s and the CLI of %s run workflows on a finalized cluster', async (role, commit) => {
  const { source, released, url } = await startFinalized(commit)
  const command = (...args: string[]): Promise<string> =>
    outputOf(runProgram(join(source, 'cluster/src/cli/main.ts'), ...args, '--url', `${url}/_synod`))
  const keys: string[] = []
  await connectWith(role === 'worker' ? released : current, url, true, keys)
  const { app, Sale } = await connectWith(role === 'caller' ? released : current, url, false, keys)

  await expect(app.run(Sale, 'sale-1', {})).rejects.toThrow('declined')
  await expect.poll(() => command('saga', 'list', '--state', 'failed')).toContain('sale-1')
  await expect.poll(() => app.sagas.restart(Sale, 'sale-1')).toMatchObject({ restarts: 1 })
  await command('saga', 'signal', 'sales', 'sale-1', 'collected', '"ann"')
  expect(await app.run(Sale, 'sale-1', {})).toEqual(['ann', 1])
  expect(keys).toEqual(['sales/sale-1/charge#1', 'sales/sale-1/charge#1~1'])
  const emitted: unknown[] = []
  for await (const { value } of app.stream(Sale, 'sale-1')) emitted.push(value)
  expect(emitted).toEqual(['paid'])
  expect(await app.sagas.queues()).toMatchObject([{ name: 'cards', depth: 0, admitted: 2 }])
  expect(await command('saga', 'queues')).toContain('cards')
  expect(await command('app', 'get', 'tills', 'a')).toMatch(/sales\W+1/)
})

test('[VL2, VL3] a client of 6d6827d0 gets NewerState for dates, and its objects keep their meaning', async () => {
  const { released, url } = await startFinalized('6d6827d0')
  const open = async ({ actor, collection, connect, workflow }: typeof current, worker: boolean) => {
    const Box = actor({
      type: 'boxes',
      state: () => ({ values: [] as unknown[], log: collection<unknown>() }),
      on: {
        push: (box, value: unknown) => box.values.push(value),
        note: (box, value: unknown) => box.log.append(value),
      },
    })
    const Stamp = workflow({ type: 'stamps', run: ctx => ctx.step('stamp', () => new Date(0)) })
    const app = await connect({
      urls: [url],
      token: adminToken(secret),
      worker,
      deadlineMs: 120_000,
      actors: [Box],
      sagas: [Stamp],
    })
    onTestFinished(() => app.close())
    return { app, Box, Stamp }
  }
  const [old, { app, Box, Stamp }] = [await open(released, false), await open(current, true)]
  const lookalike = { $date: new Date(0).toISOString() }
  await old.app.get(old.Box, 'a').push(lookalike)
  await app.get(Box, 'a').push(new Date(0))
  await app.get(Box, 'b').note(7n)
  await app.once('k', async () => 7n)
  expect((await app.read(Box, 'a')).state.values).toEqual([lookalike, new Date(0)])
  for (const read of [
    () => old.app.get(old.Box, 'a').push(1),
    () => old.app.read(old.Box, 'a'),
    () => old.app.entries(old.Box, 'b', 'log'),
    () => old.app.once('k', async () => 1),
    () => app.run(Stamp, 's').then(() => old.app.run(old.Stamp, 's')),
  ])
    await expect(read()).rejects.toMatchObject({ name: 'NewerState' })
})

test('[TX44] [TX56] a client of 6908c58a and a current one detect the matches that the other writes', async () => {
  const { released, url } = await startFinalized('6908c58a')
  const open = async (library: typeof current): Promise<Dispatcher> => {
    const Driver = driverOf(library)
    const options = { urls: [url], token: adminToken(secret), worker: false, deadlineMs: 120_000 }
    const app = await library.connect({ ...options, actors: [Driver] })
    onTestFinished(() => app.close())
    return { app, Driver }
  }
  const [old, upgraded] = [await open(released), await open(current)]
  for (const [zone, taker, writer] of [
    ['north', old, upgraded],
    ['south', upgraded, old],
  ] as const) {
    const searched = Promise.withResolvers<void>()
    const written = searched.promise.then(() => writer.app.get(writer.Driver, `first-${zone}`).move(zone))
    const interfere = (): Promise<unknown> => {
      searched.resolve()
      return written
    }
    expect(await hire(taker, zone, `second-${zone}`, interfere)).toBe(`first-${zone}`)
  }
  const hired = await Promise.all(
    [old, upgraded, old, upgraded].map((one, at) => hire(one, 'west', `d${at}`)),
  )
  expect(new Set(hired).size).toBe(1)
})
