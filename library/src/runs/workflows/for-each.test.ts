import { expect, expectTypeOf, onTestFinished, test, vi } from 'vitest'
import { Drafts } from '../../data/transactions/drafts.ts'
import {
  Impossible,
  job,
  query,
  range,
  serve,
  simulate,
  Unavailable,
  type WorkflowContext,
} from '../../index.ts'
import { observe, sleep } from '../../live/live.fixture.ts'
import { hang } from '../worker/sagas.fixture.ts'
import { fill, Inbox, keysOf, lobby, unreadOf } from './for-each.fixture.ts'
import { forEachLimits } from './for-each.ts'
import { workflowLimits } from './model/state.ts'
import { type Cluster, flow, flows, overrideLimits, withCluster } from './workflows.fixture.ts'

type Run = (ctx: WorkflowContext) => Promise<unknown>

const bumpAll = (ctx: WorkflowContext) => ctx.forEach('bump', Inbox, 'room', lobby, inbox => inbox.bump())
const all = (done: number) => ({ done, skipped: 0, failed: [] })

/** Small pages, so that a few actors need several. */
function withInboxes(count: number, run: Run, program: (cluster: Cluster) => Promise<void>, options = {}) {
  overrideLimits(forEachLimits, { listedPage: 5, appliedPage: 4 })
  return withCluster(
    async cluster => {
      cluster.deploy(flow(run))
      await fill(cluster.app, keysOf(count))
      await program(cluster)
    },
    { actors: [Inbox], ...options },
  )
}

test('[WF29, WF33] each actor gets one call from each loop, although the body moves it forward', () =>
  withInboxes(
    11,
    async ctx => [await bumpAll(ctx), await bumpAll(ctx)],
    async cluster => {
      await fill(cluster.app, ['z'], { room: 'other' })
      expect(await cluster.run()).toEqual([all(11), all(11)])
      expect(await unreadOf(cluster.app)).toEqual([...Array(11).fill(2), 0])
      expect((await cluster.status())?.progress).toEqual({ done: 22, total: 22 })
    },
    { verifiesReplay: true },
  ))

test('[WF29] concurrent loops with one name list an actor with several entries once', () => {
  const tagged: Run = ctx => ctx.forEach('bump', Inbox, 'tags', range({}), inbox => inbox.bump())
  return withInboxes(
    7,
    ctx => Promise.all([tagged(ctx), tagged(ctx)]),
    async cluster => {
      await fill(cluster.app, keysOf(7), { tags: ['a', 'b', 'c'] })
      await fill(cluster.app, keysOf(1), { tags: ['a', 'aa', 'ab'] })
      expect(await cluster.run()).toEqual([all(7), all(7)])
      expect(await unreadOf(cluster.app)).toEqual(Array(7).fill(2))
      expect((await cluster.status())?.progress).toEqual({ done: 14, total: 14 })
    },
  )
})

test.each([{ actors: 10 }, { keyBytes: 80 }])(
  '[WF29] a range above %o is refused before any change',
  limit => {
    overrideLimits(forEachLimits, limit)
    return withInboxes(11, bumpAll, async cluster => {
      expect(await cluster.run()).toMatchObject({
        name: 'Undone',
        message: expect.stringContaining('none was changed'),
      })
      expect(await unreadOf(cluster.app)).toEqual(Array(11).fill(0))
    })
  },
)

test('[WF31] long keys are listed in pages that fit into an entry', () => {
  overrideLimits(workflowLimits, { stepResultBytes: 3_000 })
  return withInboxes(0, bumpAll, async cluster => {
    await fill(
      cluster.app,
      keysOf(9).map(key => key.padEnd(900, 'x')),
    )
    expect(await cluster.run()).toEqual(all(9))
  })
})

test('[WF30] the bodies run in sequence, and an actor that no longer matches is skipped', () =>
  withInboxes(
    6,
    ctx =>
      ctx.forEach('count', Inbox, 'room', lobby, async (inbox, tx) => {
        const { unread } = (await tx.read(Inbox, 'total')).state
        await tx.get(Inbox, 'total').set({ unread: unread + 1 })
        if (inbox.key !== 'u1000') return
        await tx.get(Inbox, 'u1001').set({ room: 'other' })
        await tx.get(Inbox, 'u1005').drop()
      }),
    async cluster => {
      expect(await cluster.run()).toEqual({ done: 4, skipped: 2, failed: [] })
      expect((await cluster.app.read(Inbox, 'total')).state.unread).toBe(4)
    },
  ))

test('[WF31] a body that throws has no effect, and fails only its actor', () =>
  withInboxes(
    9,
    ctx =>
      ctx.forEach('bump', Inbox, 'room', lobby, async inbox => {
        await inbox.bump()
        if (['u1002', 'u1008'].includes(inbox.key)) throw new Error('x'.repeat(300))
      }),
    async cluster => {
      const failed = ['u1002', 'u1008'].map(key => ({ key, message: 'x'.repeat(200) }))
      expect(await cluster.run()).toEqual({ done: 7, skipped: 0, failed })
      expect(await unreadOf(cluster.app)).toEqual([1, 1, 0, 1, 1, 1, 1, 1, 0])
      expect((await cluster.status())?.progress).toEqual({ done: 9, total: 9 })
    },
  ))

test('[WF31] a page that exceeds the limits of a commit is divided', () =>
  withInboxes(
    4,
    ctx =>
      ctx.forEach('copy', Inbox, 'room', lobby, ({ key }, tx) =>
        Promise.all(keysOf(260).map(other => tx.get(Inbox, `${key}/${other}`).bump())),
      ),
    async cluster => {
      expect(await cluster.run()).toEqual(all(4))
      expect(await cluster.app.count(Inbox, 'room', ['', 1])).toBe(4 * 260)
    },
  ))

test('[WF31] a page that exceeds its deadline is divided', () => {
  let wait = (): Promise<void> => hang()
  return withInboxes(
    4,
    ctx => ctx.forEach('slow', Inbox, 'room', lobby, inbox => wait().then(() => inbox.bump())),
    async cluster => {
      wait = () => cluster.sleep(400)
      expect(await cluster.run()).toEqual(all(4))
      expect(await unreadOf(cluster.app)).toEqual([1, 1, 1, 1])
    },
    { deadlineMs: 1_000 },
  )
})

test.each([
  ['throws Unavailable', () => Promise.reject(new Unavailable('no leader'))],
  ['hangs', hang],
])('[WF31] a body that %s is retried, and never reported', (_, fault) => {
  let faults = 0
  return withInboxes(
    4,
    ctx =>
      ctx.forEach('bump', Inbox, 'room', lobby, inbox =>
        inbox.key === 'u1001' && faults++ < 5 ? fault() : inbox.bump(),
      ),
    async cluster => {
      await cluster.start()
      await cluster.settles('completed')
      expect([await cluster.run(), faults]).toEqual([all(4), 6])
      expect(await unreadOf(cluster.app)).toEqual([1, 1, 1, 1])
    },
    { deadlineMs: 1_000 },
  )
})

test('[WF32] too many failures park the run, until retry succeeds or skip allows more', () => {
  overrideLimits(forEachLimits, { failures: 2 })
  return withInboxes(7, bumpAll, async cluster => {
    const parksAt = async (done: number) => {
      await cluster.until(async () => Object((await cluster.settles('parked')).progress).done === done)
      expect((await cluster.status())?.waitingFor).toMatch(`so does u100${done}. Correct the cause, use skip`)
    }
    await fill(cluster.app, keysOf(6), { isBroken: true })
    await cluster.start()
    await parksAt(2)
    await cluster.app.sagas.retry(flows, 'a')
    await parksAt(2)
    await fill(cluster.app, ['u1002'], { isBroken: false })
    await cluster.app.sagas.retry(flows, 'a')
    await parksAt(3)
    await cluster.app.sagas.skip(flows, 'a')
    await parksAt(5)
    await cluster.app.sagas.skip(flows, 'a')
    await cluster.settles('completed')
    const failed = [0, 1, 3, 4, 5].map(n => ({ key: `u100${n}`, message: 'broken' }))
    expect(await cluster.run()).toEqual({ done: 2, skipped: 0, failed })
  })
})

test('[WF32] a range that cannot be listed parks the run, which resumes without an operator', () =>
  withInboxes(3, bumpAll, async cluster => {
    const find = vi.spyOn(Drafts.prototype, 'findUnvalidated').mockRejectedValue(new Error('unreadable'))
    onTestFinished(() => find.mockRestore())
    await cluster.start()
    expect((await cluster.settles('parked')).waitingFor).toMatch(/cannot be listed.*unreadable/)
    find.mockRestore()
    await cluster.settles('completed')
    expect(await unreadOf(cluster.app)).toEqual([1, 1, 1])
  }))

test.each([1, 2, 3, 4])('[WF29, WF31] other code and page sizes continue a run after entry %i', length =>
  withInboxes(11, bumpAll, async cluster => {
    const { app } = cluster
    await cluster.start()
    while (((await cluster.status())?.workflow?.historyLength ?? 0) < length) await cluster.sleep(1)
    cluster.pause(app, hang())
    Object.assign(forEachLimits, { listedPage: 2, appliedPage: 3 })
    cluster.deploy(flow(bumpAll, 2))
    expect((await cluster.status())?.state).toBe('running')
    expect(await cluster.run()).toEqual(all(11))
    expect(await unreadOf(cluster.app)).toEqual(Array(11).fill(1))
  }),
)

test('[WF33] a cancellation stops at a hanging body and undoes nothing, and a restart continues', () => {
  let isStuck = true
  return withInboxes(
    9,
    ctx =>
      ctx.forEach('bump', Inbox, 'room', lobby, inbox =>
        isStuck && inbox.key === 'u1004' ? hang() : inbox.bump(),
      ),
    async cluster => {
      await cluster.start()
      await cluster.until(async () => Object((await cluster.status())?.progress).done === 4)
      await cluster.app.sagas.cancel(flows, 'a')
      expect((await cluster.settles('compensated')).progress).toEqual({ done: 4, total: 9 })
      expect(await unreadOf(cluster.app)).toEqual([1, 1, 1, 1, 0, 0, 0, 0, 0])
      isStuck = false
      await cluster.app.sagas.restart(flows, 'a')
      expect((await cluster.settles('completed')).progress).toEqual({ done: 9, total: 9 })
      expect(await unreadOf(cluster.app)).toEqual(Array(9).fill(1))
    },
    { deadlineMs: 1_000 },
  )
})

test.each<[Run, string]>([
  // @ts-expect-error The type has no such index.
  [ctx => ctx.forEach('a', Inbox, 'rom', lobby, () => {}), 'rom'],
  [ctx => ctx.forEach('a', Inbox, 'room', {}, () => {}), 'use range'],
  // @ts-expect-error This is only its name.
  [ctx => ctx.forEach('a', 'inboxes', 'room', lobby, () => {}), 'must be an actor type'],
  // @ts-expect-error The body is missing.
  [ctx => ctx.forEach('a', Inbox, 'room', lobby), 'the fifth argument'],
  // @ts-expect-error It has no options.
  [ctx => ctx.forEach('a', Inbox, 'room', lobby, () => {}, { undo() {} }), 'undo'],
  [ctx => ctx.forEach('a', Inbox, 'room', lobby, () => ctx.sleep(1)), 'inside a step or a transaction'],
  [async ctx => void bumpAll(ctx), 'without awaiting bump keys#1'],
])('[WF3, WF28] a mistake parks the run: case %#', (run, message) =>
  withInboxes(2, run, async cluster => {
    await cluster.start()
    expect((await cluster.settles('parked')).waitingFor).toContain(message)
  }),
)

test.each([{}, { clients: 1 }])('[WF33] a live query follows the progress: %o', layout => {
  overrideLimits(forEachLimits, { appliedPage: 2 })
  const Bump = flow(ctx =>
    ctx.forEach('bump', Inbox, 'room', lobby, inbox => {
      expectTypeOf(inbox).toHaveProperty('bump')
      return sleep(300).then(() => inbox.bump())
    }),
  )
  const Job = job({ type: 'jobs', run: () => {} })
  return simulate({ actors: [Inbox], runs: [Bump, Job], faults: false, ...layout }, async app => {
    const api = { status: query({ run: db => db.runStatus(Bump, 'a') }) }
    const status = observe(serve(app, { api, authenticate: () => ({ user: 'u' }) }).client().status)
    await fill(app, keysOf(6))
    await app.run(Bump, 'a', {})
    await sleep(1_000)
    expect(new Set(status.states.flatMap(({ data }) => data?.progress?.done ?? []))).toEqual(
      new Set([0, 2, 4, 6]),
    )
    expect(status.data()).toEqual({ phase: 'completed', progress: { done: 6, total: 6 }, result: all(6) })
    expectTypeOf(status.data()?.progress?.total).toEqualTypeOf<number | undefined>()
    query({ run: async db => void expectTypeOf((await db.runStatus(Job, 'a'))?.progress).toBeUnknown() })
  })
})

test('[WF34] a restart cannot repeat the listing, a page or a failed actor', () =>
  withInboxes(
    4,
    ctx => bumpAll(ctx).then(() => Promise.reject(new Impossible('an inbox has failed'))),
    async cluster => {
      await fill(cluster.app, ['u1001'], { isBroken: true })
      await cluster.start()
      await cluster.settles('compensated')
      for (const from of ['bump keys', 'bump#1', 'bump#2'])
        await expect(cluster.app.sagas.restart(flows, 'a', { from })).rejects.toThrow(
          'belongs to ctx.forEach',
        )
    },
  ))
