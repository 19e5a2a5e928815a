import { expect, test } from 'vitest'
import type { Application } from '../../application/application.ts'
import { sliceLimits } from '../../data/budget/time-slices.ts'
import { Ledger } from '../worker/sagas.fixture.ts'
import { loopLimits } from './loop-guard.ts'
import type { WorkflowContext } from './model/definition.ts'
import { book, flow, overrideLimits, range, withCluster } from './workflows.fixture.ts'

/** A loop that is never stopped reaches this number, and fails its test instead of blocking it. */
const maxCalls = 20_000

const lowerLimits = () =>
  overrideLimits(loopLimits, Object.fromEntries(Object.keys(loopLimits).map(name => [name, 500])))

test.each<[string, (ctx: WorkflowContext, booked: Promise<void>, app: Application) => unknown]>([
  ['a finished operation', (_, booked) => booked],
  ['the time', ctx => ctx.now()],
  ['a UUID', ctx => ctx.uuid()],
  ['a compensation', (ctx, booked) => ctx.undo(booked)],
  ['a decided race', (ctx, booked) => Promise.race([booked, ctx.sleep(1)])],
  ['ctx.race', (ctx, booked) => ctx.race([booked, () => ctx.sleep(1)])],
  ['a call on the application', (_ctx, _booked, app) => app.read(Ledger, 'a')],
])('[WF24] a loop that awaits %s and catches all errors parks the run, until it is corrected', (_, call) =>
  withCluster(async cluster => {
    lowerLimits()
    let longest = 0
    const version = (count: number) =>
      flow(async ctx => {
        const booked = book(ctx, 'seat')
        await booked
        for (let calls = 1; calls <= count; calls++) {
          longest = Math.max(longest, calls)
          try {
            await call(ctx, booked, cluster.app)
          } catch {}
        }
      })
    cluster.deploy(version(maxCalls))
    await cluster.start()
    expect(JSON.stringify(await cluster.settles('parked'))).toContain('loops without waiting')
    expect(longest).toBeLessThan(1_000)
    cluster.deploy(version(1))
    await cluster.settles('completed')
  }),
)

test.each<[string, (ctx: WorkflowContext) => unknown]>([
  ['exceeded 500 calls of ctx.now()', ctx => ctx.now()],
  ['exceeded 500 operations', ctx => ctx.sleep(1)],
])('[WF24] a synchronous loop parks the run: %s', (message, call) =>
  withCluster(async cluster => {
    overrideLimits(loopLimits, { 'calls of ctx.now()': 500, operations: 500 })
    let calls = 0
    cluster.deploy(
      flow(async ctx => {
        for (calls = 0; calls < maxCalls; calls++) call(ctx)
      }),
    )
    await cluster.start()
    expect(JSON.stringify(await cluster.settles('parked'))).toContain(message)
    expect(calls).toBeLessThan(2_000)
  }),
)

test('[WF24] a transaction that loops parks the run, until it is corrected', () =>
  withCluster(
    async cluster => {
      overrideLimits(sliceLimits, { simulatedCallMs: 2 })
      const version = (count: number) =>
        flow(ctx =>
          ctx.transaction('walk', async tx => {
            for (const _ of range(count)) await tx.get(Ledger, 'a').read()
          }),
        )
      cluster.deploy(version(maxCalls))
      await cluster.start()
      expect(JSON.stringify(await cluster.settles('parked'))).toContain(
        'walk#1: its body was still computing',
      )
      cluster.deploy(version(1))
      await cluster.settles('completed')
    },
    { deadlineMs: 1_000, leaseMs: 5_000 },
  ))

test('[WF24] pauses between the entries of a replay do not change the order of its branches', () =>
  withCluster(async cluster => {
    overrideLimits(sliceLimits, { simulatedCallMs: 2 })
    const orders: number[][] = []
    const times: number[][] = []
    cluster.deploy(
      flow(async ctx => {
        const [order, atMs]: [number[], number[]] = [[], []]
        const branch = async (at: number) => {
          for (const _ of range(15)) {
            order.push(await ctx.step('item', () => cluster.sleep(at).then(() => at)))
            atMs.push(cluster.nowMs())
          }
        }
        await Promise.all(range(3).map(branch))
        orders.push(order)
        times.push(atMs)
        await ctx.receive('go')
      }),
    )
    await cluster.start()
    await cluster.until(() => orders.length > 0)
    await cluster.settles('waiting')
    cluster.restart()
    await cluster.signal('go')
    await cluster.settles('completed')
    expect(orders.length).toBeGreaterThan(1)
    expect(orders.at(-1)).toEqual(orders[0])
    expect(new Set(times.at(-1)).size).toBeGreaterThan(10)
  }))

test('[CY4] a step that keeps emitting after its end lets time advance', () =>
  withCluster(async cluster => {
    let calls = 0
    const Flow = flow(ctx =>
      ctx.step('talk', ({ emit }) => {
        void cluster.sleep(50).then(async () => {
          for (const startMs = cluster.nowMs(); cluster.nowMs() === startMs && ++calls < maxCalls; )
            await emit(1)
        })
      }),
    )
    cluster.deploy(Flow)
    await cluster.run()
    await cluster.sleep(100)
    expect([calls > 0, calls < maxCalls]).toEqual([true, true])
  }))
