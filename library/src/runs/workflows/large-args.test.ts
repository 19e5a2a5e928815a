import { afterEach, expect, test, vi } from 'vitest'
import { keyspace, rowKey } from '../../data/model/actors/keys.ts'
import type { Row } from '../../data/model/actors/row.ts'
import { SessionClient } from '../../data/store/session-client.ts'
import type { SagaStatus } from '../journal/status.ts'
import { ConcurrencyLimiter } from '../worker/concurrency.ts'
import type { WorkflowContext } from './model/definition.ts'
import { workflow } from './model/definition.ts'
import { book, type Cluster, decline, flow, flows, range, withCluster } from './workflows.fixture.ts'

type Args = { readonly text: string }
const large: Args = { text: 'x'.repeat(200_000) }
const other: Args = { text: 'y'.repeat(10_000) }

afterEach(() => void vi.restoreAllMocks())

async function steps(ctx: WorkflowContext, count = 3, undo?: () => unknown): Promise<void> {
  for (const at of range(count)) await ctx.step('work', () => at, { undo })
}

const waiting = flow(async (ctx, { text }: Args) => {
  await steps(ctx)
  await ctx.receive(text.charAt(0))
  await book(ctx, 'received')
  return text.length
})

async function rowsOf({ app: { wiring } }: Cluster, prefix: string): Promise<string[]> {
  const { entries } = await wiring.calls.unrecorded(caller => wiring.store.scan(prefix, undefined, caller))
  return entries.map(({ key }) => key).filter(key => key.includes('#input[]'))
}

async function expectMoved({ app: { wiring } }: Cluster, isMoved: boolean, key = 'a'): Promise<void> {
  const [found] = await wiring.calls.unrecorded(caller =>
    wiring.store.readRows([{ keyspace, key: rowKey(flows.type, key) }], caller),
  )
  const { collections = {} } = (found?.value ?? {}) as Partial<Row>
  expect('input' in collections).toBe(isMoved)
}

test.each([
  ['100 steps', (ctx: WorkflowContext) => steps(ctx, 100), 1_100_000],
  ['10 compensations', (ctx: WorkflowContext) => steps(ctx, 10, () => 0).then(decline), 1_100_000],
])('[SG48] %s with 200 kB of arguments commit about 1 MB', (_, run, maxBytes) =>
  withCluster(async cluster => {
    cluster.deploy(flow(run))
    const sent = vi.spyOn(SessionClient.prototype, 'send')
    await cluster.run('a', large)
    await cluster.until(() => cluster.activeWorkers === 0)
    const commits = sent.mock.calls.map(([build]) => build(0)).filter(({ type }) => type === 'transact')
    expect(JSON.stringify(commits).length).toBeGreaterThan(800_000)
    expect(JSON.stringify(commits).length).toBeLessThan(maxBytes)
    expect(await cluster.status()).toMatchObject({ args: large, endedAt: expect.any(Number) })
  }),
)

test('[SG48] small arguments stay in the row', () =>
  withCluster(async cluster => {
    cluster.deploy(waiting)
    await cluster.start('a', { text: 'x' })
    await cluster.settles('waiting')
    await expectMoved(cluster, false)
  }))

test('[SG48, SG49] other processes read moved arguments, which return to the row at the end', () =>
  withCluster(async cluster => {
    cluster.deploy(waiting)
    await cluster.start('a', large)
    await cluster.settles('waiting')
    await expectMoved(cluster, true)
    cluster.restart()
    const { sagas } = cluster.connect({ runs: [] })
    expect((await sagas.status(flows, 'a'))?.args).toEqual(large)
    expect(await sagas.check(waiting)).toMatchObject({ checked: 1, incompatible: 0 })
    expect(await cluster.run('a', other)).toMatchObject({ code: 'SYNOD_KEY_REUSED' })
    await cluster.start('a', large)
    const { acquire } = ConcurrencyLimiter.prototype
    const reserved: number[] = []
    vi.spyOn(ConcurrencyLimiter.prototype, 'acquire').mockImplementation(function (
      this: ConcurrencyLimiter,
      pool,
      holder,
    ) {
      reserved.push(holder.payloadBytes)
      return acquire.call(this, pool, holder)
    })
    await cluster.signal('x')
    expect(await cluster.run('a', large)).toBe(200_000)
    expect(reserved[0]).toBeGreaterThan(200_000)
    await expectMoved(cluster, false)
    await cluster.until(async () => (await rowsOf(cluster, 'a/')).length === 0)
  }))

test('[SG48] continueAs replaces moved arguments', () =>
  withCluster(async cluster => {
    cluster.deploy(
      flow(async (ctx, { text }: Args): Promise<string> => {
        await steps(ctx)
        if (text === large.text) return ctx.continueAs(other)
        await ctx.receive('next')
        return text === other.text ? ctx.continueAs({ text: 'z' }) : text
      }),
    )
    await cluster.start('a', large)
    expect((await cluster.settles('waiting')).args).toEqual(other)
    await expectMoved(cluster, true)
    cluster.restart()
    await cluster.signal('next')
    expect((await cluster.settles('waiting')).args).toEqual({ text: 'z' })
    await expectMoved(cluster, false)
  }))

test('[SG48, SG49] onFailure gets moved arguments, and a skip without the code returns them to the row', () =>
  withCluster(async cluster => {
    const reports: SagaStatus[] = []
    const run = async (ctx: WorkflowContext): Promise<void> => {
      await steps(ctx, 2, decline)
      await ctx.receive('never')
    }
    cluster.deploy(workflow({ ...flows, run, onFailure: status => reports.push(status) }))
    await cluster.start('a', large)
    await cluster.settles('waiting')
    const { sagas } = cluster.connect({ runs: [] })
    expect((await sagas.cancel(flows, 'a')).args).toEqual(large)
    await cluster.settles('parked')
    expect(reports).toMatchObject([{ args: large }])
    await expectMoved(cluster, true)
    expect(await sagas.skip(flows, 'a')).toMatchObject({ state: 'compensated', args: large })
    await expectMoved(cluster, false)
  }))

test('[SG48] a child with large arguments restarts with its parent', () =>
  withCluster(async cluster => {
    let isDown = true
    const child = workflow({
      type: 'children',
      async run(ctx, { text }: Args) {
        await steps(ctx)
        await ctx.step('last', () => isDown && decline())
        await ctx.sleep(100)
        return text.length
      },
    })
    cluster.deploy(
      flow((ctx, args: Args) => steps(ctx).then(() => ctx.child('child', child, args))),
      child,
    )
    await cluster.start('a', large)
    await cluster.settles('compensated')
    isDown = false
    await cluster.app.sagas.restart(flows, 'a')
    expect(await cluster.run('a', large)).toBe(200_000)
  }))

test('[SG48] erasure deletes moved arguments', () =>
  withCluster(async cluster => {
    cluster.deploy(waiting)
    await cluster.start('acme/a', large)
    await cluster.settles('waiting', 'acme/a')
    expect(await rowsOf(cluster, 'acme/')).toHaveLength(1)
    await cluster.app.erase('acme/', { cancelSagas: true })
    expect(await rowsOf(cluster, 'acme/')).toEqual([])
  }))
