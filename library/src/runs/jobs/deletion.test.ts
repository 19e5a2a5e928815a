import { expect, test, vi } from 'vitest'
import type { Application } from '../../application/application.ts'
import { saga } from '../journal/definition.ts'
import { SagaCommandRejected } from '../journal/errors.ts'
import { queue } from '../queues/model/definition.ts'
import { append, hang } from '../worker/sagas.fixture.ts'
import { workflow } from '../workflows/model/definition.ts'
import {
  aborted,
  book,
  type Cluster,
  decline,
  flow,
  loseResponse,
  range,
  withCluster,
} from '../workflows/workflows.fixture.ts'
import { startInChunk } from './forms.fixture.ts'
import { job } from './model/definition.ts'

const Mail = queue({ name: 'mail', concurrency: 2 })
const slowRetry = { backoff: { initialMs: 3_600_000 } }

function rowsOf({ app }: Cluster, type: string): string[] {
  return app.wiring.groups.all[0].changeStream
    .snapshot()
    .map(({ row }) => row)
    .filter(row => row.includes(type))
}

async function keysOf(app: Application): Promise<string[]> {
  return (await app.sagas.list({ limit: 1_000 })).runs.map(({ key }) => key).sort()
}

test.each(['member', 'client'])(
  '[JB30] a %s deletes a run, ends its waiting callers, and reuses its key',
  kind =>
    withCluster(async cluster => {
      const Echo = job({ type: 'echoes', run: ({ n }: { n: number }) => n })
      cluster.deploy(Echo)
      const app = kind === 'member' ? cluster.follower : cluster.connect({ worker: false })
      const run = await app.start(Echo, { n: 1 }, { key: 'acme/a', delayMs: 60_000 })
      const waiting = run.result().catch((error: unknown) => error)
      await cluster.sleep(100)
      expect([await app.sagas.delete(Echo, run.key), await app.sagas.delete('echoes', run.key)]).toEqual([
        true,
        false,
      ])
      expect(await waiting).toMatchObject({ message: expect.stringContaining('the run was deleted') })
      expect(await app.run(Echo, run.key, { n: 2 })).toBe(2)
      expect(await app.sagas.delete(Echo, run.key)).toBe(true)
      expect(await run.status()).toBeUndefined()
    }),
)

test('[JB30] a caller does not wait for a run that was deleted just after it was read', () =>
  withCluster(async cluster => {
    const Job = job({ type: 'jobs', run: () => 1 })
    cluster.deploy(Job)
    const { app } = cluster
    const run = await app.start(Job, {}, { delayMs: 60_000 })
    const waiting = await app.wiring.journals.read(run)
    await app.sagas.delete(Job, run.key)
    vi.spyOn(app.wiring.journals, 'read').mockResolvedValueOnce(waiting)
    await expect(run.result()).rejects.toThrow('the run was deleted')
  }))

test('[JB30] a workflow is deleted with its collections, by a process without its code', () =>
  withCluster(async cluster => {
    const Long = flow(async ctx => {
      for (const n of range(4)) await ctx.step('step', ({ emit }) => emit(n).then(() => 'x'.repeat(900)))
      await ctx.receive('never')
    })
    cluster.deploy(Long)
    await cluster.start('a', { text: 'x'.repeat(5_000) })
    await cluster.settles('waiting')
    await cluster.app.sagas.cancel(Long, 'a')
    await cluster.settles('compensated')
    await cluster.sleep(1_000)
    expect(rowsOf(cluster, 'flows').length).toBeGreaterThan(5)
    expect(await cluster.connect({ runs: [] }).sagas.delete(Long, 'a')).toBe(true)
    await cluster.until(() => rowsOf(cluster, 'flows').length + rowsOf(cluster, '#garbage').length === 0)
  }))

test('[JB30] a deduplication ID and a schedule continue after their run was deleted', () =>
  withCluster(async cluster => {
    const Job = job({ type: 'jobs', queue: Mail, run: () => 1 })
    cluster.deploy(Job)
    const { app } = cluster
    await app.queues.pause(Mail)
    const first = await app.start(Job, {}, { dedupe: 'id' })
    await app.schedules.set(Job, { cron: '* * * * * *', overlap: 'wait' })
    await cluster.until(async () => (await keysOf(app)).length === 2)
    const before = await keysOf(app)
    expect(await app.queues.purge(Mail)).toEqual({ deleted: 2, skipped: 0 })
    expect((await app.start(Job, {}, { dedupe: 'id' })).key).not.toBe(first.key)
    await cluster.until(async () => (await keysOf(app)).filter(key => !before.includes(key)).length === 2)
  }))

test('[JB31] a job is not deleted while it runs, in its chunk or with a journal', () =>
  withCluster(async cluster => {
    const started = Promise.withResolvers<void>()
    const Job = job({
      type: 'jobs',
      queue: Mail,
      run(_: object, context) {
        started.resolve()
        return aborted(context)
      },
    })
    cluster.deploy(Job)
    const { app } = cluster
    const run = await startInChunk(app, Job, Mail)
    await started.promise
    expect(await app.queues.purge(Mail)).toEqual({ deleted: 0, skipped: 0 })
    await expect(app.sagas.delete(Job, run.key)).rejects.toThrow('an attempt may be running')
    expect(rowsOf(cluster, '/jobs')).toEqual([])
    await cluster.until(() => rowsOf(cluster, '/jobs').length === 1)
    await expect(app.sagas.delete(Job, run.key)).rejects.toThrow('an attempt may be running')
    await run.cancel()
    await cluster.settles('compensated', run.key)
    expect(await app.sagas.delete(Job, run.key)).toBe(true)
  }))

const wait = { wait: 'never' } as const
const noop = (): void => undefined
const undo = { call: noop }
const Child = job({ type: 'children', run: loseResponse, ...slowRetry })

test.each([
  [
    'a finished step',
    'compensation',
    saga({ type: 'flows', steps: { a: { ...append('a'), undo }, wait } as never }),
  ],
  [
    'a call in doubt',
    'compensation',
    saga({ type: 'flows', steps: { a: { call: loseResponse, undo, ...slowRetry } } }),
  ],
  [
    'an irreversible call',
    'irreversible',
    saga({ type: 'flows', steps: { a: { call: loseResponse, irreversible: true, ...slowRetry } } }),
  ],
  [
    'an entry of its history',
    'compensation',
    flow(async ctx => {
      await book(ctx, 'a')
      await ctx.step('large', () => 'x'.repeat(2_000))
      await ctx.receive('never')
    }),
  ],
  ['finally blocks', 'compensation', workflow({ type: 'flows', run: ctx => ctx.receive('never') })],
  ['a child', 'waiting for a child', flow(ctx => ctx.child('child', Child, {}))],
])('[JB31] a run with %s is not deleted', (_, reason, definition) =>
  withCluster(async cluster => {
    cluster.deploy(definition, Child)
    await cluster.start()
    await cluster.sleep(1_000)
    const { sagas } = cluster.connect({ runs: [] })
    const error = await sagas.delete(definition, 'a').catch((thrown: unknown) => thrown)
    expect(error).toBeInstanceOf(SagaCommandRejected)
    expect(String(error)).toContain(reason)
    for (const { key } of (await sagas.list({ type: Child })).runs)
      await expect(sagas.delete(Child, key)).rejects.toThrow('its parent is waiting')
    expect(await cluster.status()).toBeDefined()
  }),
)

test('[JB31] an early signal with a compensation, and a pending onFailure, prevent a deletion', () =>
  withCluster(async cluster => {
    const steps = { first: wait, paid: { wait: 'paid', undo } } as never
    const Order = saga({ type: 'orders', steps })
    const Job = job({ type: 'jobs', run: hang, onFailure: noop })
    cluster.deploy(Order, Job)
    cluster.restart({ worker: false })
    const { app } = cluster
    await cluster.start()
    await cluster.signal('paid')
    await expect(app.sagas.delete(Order, 'a')).rejects.toThrow('lose a compensation')
    const run = await app.start(Job, {})
    await run.cancel()
    await expect(app.sagas.delete(Job, run.key)).rejects.toThrow('onFailure has not been called')
  }))

test('[JB32] a purge deletes the runs of its queue in the given phases', () =>
  withCluster(async cluster => {
    const outcomes = { completed: () => 1, failed: decline, retrying: loseResponse }
    type Args = { outcome: keyof typeof outcomes }
    const Job = job({
      type: 'jobs',
      queue: Mail,
      ...slowRetry,
      run: ({ outcome }: Args) => outcomes[outcome](),
    })
    const Other = job({ type: 'others', queue: queue({ name: 'other', concurrency: 1 }), run: () => 1 })
    const Flow = flow(ctx => ctx.step('send', () => 1, { queue: Mail }))
    cluster.deploy(Job, Other, Flow)
    const { app } = cluster
    for (const outcome of Object.keys(outcomes)) await app.start(Job, { outcome } as Args, { key: outcome })
    await cluster.sleep(1_000)
    await app.queues.pause(Mail)
    const args = { outcome: 'completed' } as const
    await app.start(Job, args, { key: 'waiting' })
    await app.start(Job, args, { key: 'delayed', delayMs: 60_000 })
    await app.start(Job, args, { key: 'dated', at: Date.UTC(2100, 0) })
    await app.start(Other, {}, { key: 'other', delayMs: 60_000 })
    await app.start(Flow, {}, { key: 'workflow' })
    await cluster.sleep(1_000)
    const purged = async (options?: Parameters<typeof app.queues.purge>[1]): Promise<string[]> => {
      const before = await keysOf(app)
      const { deleted } = await app.queues.purge('mail', options)
      const after = await keysOf(app)
      expect(deleted).toBe(before.length - after.length)
      return before.filter(key => !after.includes(key))
    }
    expect(await purged({ phases: ['delayed'] })).toEqual(['dated', 'delayed'])
    expect(await purged({ phases: ['queued'], type: Job })).toEqual(['waiting'])
    // The workflow has started, so its `finally` blocks must still run.
    expect(await purged()).toEqual(['retrying'])
    expect(await purged({ phases: ['failed', 'parked'] })).toEqual(['failed'])
    expect(await purged({ phases: ['completed'] })).toEqual(['completed'])
    await expect(app.queues.purge('unknown')).rejects.toThrow('there is no queue unknown')
    await expect(app.queues.purge(Mail, { phases: ['running' as never] })).rejects.toThrow(TypeError)
  }))

test.each([undefined, 3])(
  '[JB32] a purge of a busy queue takes few commits, and deletes no job that ran (replicas: %s)',
  replicas =>
    withCluster(
      async cluster => {
        const ran = new Set<number>()
        const Job = job({ type: 'jobs', queue: Mail, run: ({ n }: { n: number }) => void ran.add(n) })
        cluster.deploy(Job)
        const client = cluster.connect({ worker: false })
        await client.startMany(
          Job,
          range(450).map(n => ({ key: `${n}`, args: { n } })),
        )
        await cluster.until(() => ran.size > 0)
        const commit = vi.spyOn(client.wiring.store, 'commitAlone')
        const { deleted } = await client.queues.purge(Mail)
        expect(commit.mock.calls.length).toBeLessThan(40)
        await cluster.sleep(3_000)
        expect(await keysOf(client)).toEqual([...ran].map(String).sort())
        expect([deleted, deleted > 225]).toEqual([450 - ran.size, true])
        expect(await client.queues.list()).toMatchObject([{ depth: 0, ready: 0, running: 0 }])
      },
      { replicas },
    ),
)

test('[JB32, QU5] the next step of a key starts when the failing one before it is deleted', () =>
  withCluster(async cluster => {
    const Ordered = queue({ name: 'ordered', perKey: { concurrency: 1 } })
    const run = ({ fails }: { fails: boolean }) => (fails ? loseResponse() : 'sent')
    const Job = job({ type: 'jobs', queue: Ordered, queueKey: () => 'key', ...slowRetry, run })
    cluster.deploy(Job)
    await cluster.app.start(Job, { fails: true })
    const next = await cluster.app.start(Job, { fails: false })
    await cluster.sleep(2_000)
    expect(await cluster.app.queues.purge(Ordered, { phases: ['retrying'] })).toEqual({
      deleted: 1,
      skipped: 0,
    })
    expect(await next.result()).toBe('sent')
  }))

test('[JB32, JB15] a purge deletes a failing run together with its successor', () =>
  withCluster(async cluster => {
    const Job = job({ type: 'jobs', queue: Mail, ...slowRetry, run: loseResponse })
    cluster.deploy(Job)
    const { app } = cluster
    for (const _ of range(2)) {
      await app.start(Job, {}, { dedupe: 'id' })
      await cluster.sleep(500)
    }
    expect(await app.queues.purge(Mail)).toEqual({ deleted: 2, skipped: 0 })
  }))
