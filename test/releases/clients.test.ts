/** The `connect` clients and the CLI of the previous release, with an application during and after its upgrade. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { release } from '../../cluster/src/config/release.ts'
import { adminToken } from '../../cluster/src/node/http/auth/access.ts'
import * as current from '../../library/src/index.ts'
import { cli, runProgram } from '../processes/cluster.fixture.ts'
import { expectClusterVersion, finalize } from './club.fixture.ts'
import { outputOf } from './commands.ts'
import { type Dispatcher, driverOf, hire } from './drivers.fixture.ts'
import { Offices, officeOf, officeToday, secret } from './offices.ts'
import { libraryIn, previousSources } from './previous.fixture.ts'
import { previous } from './released.ts'

/** Otherwise `connect` would return the client that the other release has opened in this process. */
const access = { token: adminToken(secret), shared: false } as const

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
  const options = { urls: [url], ...access, worker, deadlineMs: 120_000, leaseMs: 120_000 }
  const app = await connect({ ...options, actors: [Till], runs: [Sale, Receipt] })
  onTestFinished(() => app.close())
  return { app, Sale }
}

/** The member runs the current code, and can still be rolled back. */
async function startUpgraded() {
  const source = await previousSources()
  const released = libraryIn(source)
  let program = officeOf(source)
  const members = new Offices(() => program, join(source, 'data'), undefined, 1)
  onTestFinished(() => members.stop('SIGKILL'))
  await members.start()
  await expectClusterVersion(members, previous.clusterVersion)
  await members.stop('SIGTERM')
  program = officeToday
  await members.start()
  return { source, released, members, url: members.url(0) }
}

test.each(['caller', 'worker'])('a released %s and CLI run workflows on an upgraded cluster', async role => {
  const { source, released, members, url } = await startUpgraded()
  const command = (...args: string[]): Promise<string> =>
    outputOf(runProgram(join(source, 'cli/src/main.ts'), ...args, '--url', `${url}/_synod`))
  const keys: string[] = []
  const worker = await connectWith(role === 'worker' ? released : current, url, true, keys)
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

  await Promise.all([app.close(), worker.app.close()])
  await finalize(members)
  expect(await command('saga', 'queues')).toContain('cards')
  expect(await command('app', 'get', 'tills', 'a')).toMatch(/sales\W+1/)
})

test('[VD3] a released client and a current one detect the matches that the other writes', async () => {
  const { released, url } = await startUpgraded()
  const open = async (library: typeof current): Promise<Dispatcher> => {
    const Driver = driverOf(library)
    const options = { urls: [url], ...access, worker: false, deadlineMs: 120_000 }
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

/** Connects a worker. `sell` completes one sale, whose workflow and job each change an actor. */
async function connectSeller(library: typeof current, members: Offices, name: string) {
  const { actor, connect, job, unique, workflow } = library
  const Total = actor({ type: 'totals', state: () => ({ sales: 0 }), on: { add: total => ++total.sales } })
  const Receipt = actor({
    type: 'receipts',
    state: () => ({ seller: '', code: '', validFrom: new Date(0) }),
    index: { seller: 'seller', code: unique(receipt => receipt.code.toLowerCase()) },
  })
  const Count = job({
    type: 'counts',
    run: ({ seller }: { seller: string }, context) =>
      context.transaction('add', tx => tx.get(Total, seller).add()),
  })
  const Sale = workflow({
    type: 'sales',
    async run(ctx, { seller }: { seller: string }) {
      await ctx.transaction('print', tx => tx.get(Receipt, ctx.key).create({ seller, code: ctx.key }))
      return ctx.child('count', Count, { seller })
    },
  })
  const urls = members.names.map((_, at) => members.url(at))
  const options = { urls, ...access, deadlineMs: 120_000 }
  const app = await connect({ ...options, actors: [Total, Receipt], runs: [Sale, Count] })
  onTestFinished(() => app.close())
  let sales = 0
  const sell = async (): Promise<void> => {
    const code = `${name}-${++sales}`
    expect(await app.run(Sale, code, { seller: name }), code).toBe(sales)
    expect(await app.count(Receipt, 'seller', name), code).toBe(sales)
    expect(await app.find(Receipt, 'code', code), code).toMatchObject([{ key: code }])
    const copy = app.get(Receipt, 'copy').create({ code: code.toUpperCase() })
    await expect(copy, code).rejects.toMatchObject({ name: 'UniqueViolation' })
  }
  return { sell, close: () => app.close() }
}

test('[CN4, LV19, LV20, VL9] clients of both releases lose and repeat nothing during an upgrade, a rollback and finalization', async () => {
  const source = await previousSources()
  const released = officeOf(source)
  let program = released
  const members = new Offices(() => program, join(source, 'data'))
  onTestFinished(() => members.stop('SIGKILL'))
  await members.start()
  await expectClusterVersion(members, previous.clusterVersion)
  const sellers = [
    await connectSeller(libraryIn(source), members, 'released'),
    await connectSeller(current, members, 'current'),
  ]
  const sellDuring = async (change: () => Promise<void>): Promise<void> => {
    let isChanging = true
    const load = sellers.map(async ({ sell }) => {
      while (isChanging) await sell()
      await sell()
    })
    const stop = (): void => {
      isChanging = false
    }
    await Promise.all([change().finally(stop), ...load])
  }
  for (const next of [officeToday, released, officeToday]) {
    program = next
    for (const name of members.names)
      await sellDuring(() => members.stop('SIGKILL', name).then(() => members.start(name)))
    const status = runProgram(join(source, 'cli/src/main.ts'), 'status', '--url', `${members.url(0)}/_synod`)
    expect(await outputOf(status)).toContain('n3')
  }
  await sellDuring(async () => {
    const { code, stderr } = await cli('upgrade', '--confirm', '--url', `${members.url(0)}/_synod`)
    expect([code, stderr]).toEqual([1, expect.stringContaining('connect client of an earlier release')])
  })
  const hasTextRow = (): boolean =>
    globSync(join(source, 'data/**/{node.db*,state/*.db*}')).some(file =>
      readFileSync(file).includes('$text'),
    )
  expect(hasTextRow()).toBe(false)
  await sellers.shift()?.close()
  await sellDuring(() => finalize(members))
  // The client learns the new version with its next handshake.
  await expect.poll(() => sellers[0]?.sell().then(hasTextRow)).toBe(true)
  await expect(connectSeller(libraryIn(source), members, 'late')).rejects.toMatchObject({
    name: 'AccessDenied',
    message: expect.stringContaining(`upgrade its synod package to ${release}`),
  })
  await members.verified()
})
