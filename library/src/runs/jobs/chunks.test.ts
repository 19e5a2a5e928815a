/** Jobs that have no journal. chunks-random.test.ts compares them with jobs that have one. */
import type { Operation } from '@synod/actors'
import { expect, onTestFinished, test, vi } from 'vitest'
import type { Application } from '../../application/application.ts'
import { ErasureBlocked } from '../../data/erasure/model/errors.ts'
import { actorIn } from '../../data/model/actors/keys.ts'
import { SessionClient } from '../../data/store/session-client.ts'
import { Subscriptions } from '../../data/watch/watch.ts'
import { queue, ticketFor } from '../queues/model/definition.ts'
import { slotsRow } from '../queues/model/queue-actor.ts'
import { OutcomeReports } from '../queues/outcome-reports.ts'
import { Ledger } from '../worker/sagas.fixture.ts'
import { aborted, type Cluster, range, withCluster } from '../workflows/workflows.fixture.ts'
import { followForms, startInChunk } from './forms.fixture.ts'
import type { RunHandle } from './handle.ts'
import { chunkArgsType, chunkType, placeOf } from './model/chunks.ts'
import { type JobContext, job } from './model/definition.ts'

interface Args {
  readonly n: number
  readonly text?: string
}

const Mail = queue({ name: 'mail', concurrency: 100 })
const Echo = job({ type: 'echoes', queue: Mail, run: ({ n }: Args) => n })
const numbered = (count: number): { args: Args }[] => range(count).map(n => ({ args: { n } }))
const chunksOf = (runs: readonly { readonly key: string }[]): Set<string | undefined> =>
  new Set(runs.map(({ key }) => placeOf(key)?.chunkKey))
const resultsOf = (runs: readonly RunHandle<number>[]): Promise<number[]> =>
  Promise.all(runs.map(run => run.result()))

function rowsOf({ app }: Cluster, type: string): { readonly key: string; readonly text: string }[] {
  return app.wiring.groups.all[0].changeStream.snapshot().flatMap(({ row, kept }) => {
    const name = actorIn(row)
    return name?.type === type ? { key: name.key, text: JSON.stringify(kept) } : []
  })
}

const journalsOf = (cluster: Cluster): string[] => rowsOf(cluster, 'echoes').map(({ key }) => key)

async function paused(cluster: Cluster, ...definitions: Parameters<Cluster['deploy']>): Promise<Application> {
  cluster.deploy(...definitions)
  await cluster.app.queues.pause(Mail)
  return cluster.app
}

test('[JB70] the starts of a bulk, of a transaction and of one turn share chunks', () =>
  withCluster(async cluster => {
    const app = await paused(cluster, Echo)
    expect(chunksOf(await app.startMany(Echo, numbered(250))).size).toBe(3)
    expect(chunksOf(await Promise.all(range(5).map(n => app.start(Echo, { n })))).size).toBe(1)
    const keys = await app.transaction(async tx => [
      await tx.start(Echo, { n: 0 }),
      await tx.start(Echo, { n: 1 }, { priority: 1 }),
      await tx.start(Echo, { n: 2 }),
    ])
    const [first, urgent, last] = keys.map(key => placeOf(key)?.chunkKey)
    expect([first === last, first === urgent]).toEqual([true, false])
    expect([rowsOf(cluster, chunkType).length, journalsOf(cluster)]).toEqual([5, [keys[1]]])
  }))

test('[JB70] a job that would be alone in its chunk gets a short journal in the group of its queue', () =>
  withCluster(
    async cluster => {
      const app = await paused(cluster, Echo)
      const written: string[] = []
      for (const member of cluster.members) followForms(member, form => written.push(form))
      const keys = [
        (await app.start(Echo, { n: 0 })).key,
        ...(await app.startMany(Echo, numbered(1))).map(({ key }) => key),
        await app.transaction(tx => tx.start(Echo, { n: 0 })),
      ]
      const groupOf = (row: string): string => app.wiring.groups.of(row).name
      expect(keys.map(key => groupOf(`${key}/echoes`))).toEqual(keys.map(() => groupOf(slotsRow('mail'))))
      await app.queues.resume(Mail)
      expect(await resultsOf(keys.map(key => app.handle(Echo, key)))).toEqual([0, 0, 0])
      expect(new Set(written)).toEqual(new Set(['short']))
    },
    { replicas: 3 },
  ))

test('[JB70] no job takes more than one operation of its transaction', () =>
  withCluster(async cluster => {
    const app = await paused(cluster, Echo)
    const key = await app.transaction(async tx => {
      await Promise.all(range(999).map(n => tx.get(Ledger, `l${n}`).append('booked')))
      return tx.start(Echo, { n: 7 })
    })
    await app.queues.resume(Mail)
    expect(await app.handle(Echo, key).result()).toBe(7)
  }))

test('[JB70] an option, large arguments or a definition that cannot be granted needs a journal', () =>
  withCluster(async cluster => {
    const Rated = queue({ name: 'rated', rate: { count: 1, perMs: 1_000 } })
    const others = [
      job({ type: 'plain', run: () => 1 }),
      job({ type: 'single', queue: Mail, maxAttempts: 1, run: () => 1 }),
      job({ type: 'rated', queue: Rated, run: () => 1 }),
    ]
    const app = await paused(cluster, Echo, ...others)
    const options = [{ key: 'a' }, { delayMs: 1 }, { withinMs: 60_000 }, { dedupe: 'b' }, { debounce: 'c' }]
    const startEach = () => [
      ...options.map(one => app.start(Echo, { n: 0 }, one)),
      app.start(Echo, { n: 0, text: 'x'.repeat(100_000) }),
      ...others.map(other => app.start(other, {})),
    ]
    // A single job would get a journal anyway.
    const runs = await Promise.all([...startEach(), ...startEach()])
    expect([chunksOf(runs), rowsOf(cluster, chunkType)]).toEqual([new Set([undefined]), []])
  }))

test('[JB70] an invalid start fails alone, and a rolled-back start stores nothing', () =>
  withCluster(async cluster => {
    const app = await paused(cluster, Echo)
    const starts = await Promise.allSettled([
      app.start(Echo, { n: 0 }),
      app.start(Echo, { n: 1, text: (() => '') as never }),
      app.start(Echo, { n: 2 }, { priority: 101 }),
      app.start(Echo, { n: 3 }),
    ])
    expect(starts.map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'rejected', 'fulfilled'])
    const rolledBack = app.transaction(async tx => {
      await tx.start(Echo, { n: 4 })
      await tx.start(Echo, { n: 5 })
      throw new Error('declined')
    })
    await expect(rolledBack).rejects.toThrow('declined')
    expect((await app.sagas.list()).runs).toHaveLength(2)
  }))

test('[JB71] a job, its chunk and its queue are in one group, and the key has no tenant', () =>
  withCluster(
    async cluster => {
      const queues = range(6).map(n => queue({ name: `queue-${n}`, concurrency: 2 }))
      const types = queues.map(one => job({ type: one.name, queue: one, run: () => 1 }))
      cluster.deploy(...types)
      const { app } = cluster
      const groupOf = (row: string): string => app.wiring.groups.of(row).name
      for (const type of types) {
        const runs = await app.startMany(type, [{}, {}])
        const chunkKey = placeOf(runs[0]?.key ?? '')?.chunkKey
        expect(runs.map(({ key }) => key)).toEqual([`${chunkKey}.00`, `${chunkKey}.01`])
        expect(chunkKey).not.toContain('/')
        for (const key of [chunkKey, ...runs.map(run => run.key)])
          expect(groupOf(`${key}/${type.type}`)).toBe(groupOf(slotsRow(type.type)))
      }
      expect(new Set(queues.map(({ name }) => groupOf(slotsRow(name)))).size).toBeGreaterThan(1)
    },
    { replicas: 3 },
  ))

test('[JB72] a promotion changes neither the status nor the list entry of a job in any state', () =>
  withCluster(
    async cluster => {
      const Single = queue({ name: 'mail', concurrency: 1 })
      const Job = job({
        type: 'echoes',
        queue: Single,
        run: ({ n }: Args, context) => (n === 0 ? { at: new Date(5), id: 7n } : aborted(context)),
      })
      cluster.deploy(Job)
      const { app } = cluster
      const runs = await app.startMany(Job, numbered(3))
      await cluster.until(async () => (await runs[1]?.status())?.phase === 'running')
      const observe = () =>
        Promise.all([app.sagas.list(), app.sagas.queues(), ...runs.map(run => run.status())])
      const [list, queues, ...statuses] = await observe()
      expect(statuses.map(status => status?.phase)).toEqual(['completed', 'running', 'queued'])
      expect(journalsOf(cluster)).toEqual([])
      await Promise.all(runs.map(run => app.wiring.journals.promote(run)))
      expect(await observe()).toEqual([
        list,
        queues.map(one => ({ ...one, oldestAgeMs: expect.any(Number) })),
        ...statuses,
      ])
      expect([
        journalsOf(cluster).length,
        rowsOf(cluster, chunkType),
        rowsOf(cluster, chunkArgsType),
      ]).toEqual([3, [], []])
      expect(await app.sagas.status({ type: 'others' }, runs[0]?.key ?? '')).toBeUndefined()
    },
    { leaseMs: 30_000 },
  ))

test.each([
  { from: 'member', replicas: undefined },
  { from: 'client', replicas: undefined },
  { from: 'member', replicas: 3 },
  { from: 'client', replicas: 3 },
])(
  '[JB72] a $from gets the results of waiting and completed jobs, with replicas $replicas',
  ({ from, replicas }) =>
    withCluster(
      async cluster => {
        const Job = job({
          type: 'echoes',
          queue: Mail,
          run: ({ n }: Args, { progress }) => {
            if (n === 1) progress(n)
            return n
          },
        })
        const leader = await paused(cluster, Job)
        const apps = from === 'member' ? cluster.members : [cluster.connect({ worker: false })]
        const runs = await leader.startMany(Job, numbered(5))
        const [cancelled, deleted] = runs.splice(3) as [RunHandle, RunHandle]
        const outcomes = () =>
          Promise.all(
            apps.map(app =>
              Promise.all([...runs, cancelled].map(({ key }) => app.handle(Job, key).result().catch(String))),
            ),
          )
        const waiting = outcomes()
        const lost = Promise.all(apps.map(app => app.handle(Job, deleted.key).result().catch(String)))
        await cluster.sleep(500)
        await cancelled.cancel('not needed')
        await leader.sagas.delete(Job, deleted.key)
        expect(await lost).toEqual(apps.map(() => expect.stringContaining('the run was deleted')))
        await leader.queues.resume(Mail)
        const expected = apps.map(() => [0, 1, 2, expect.stringContaining('not needed')])
        expect([await waiting, await outcomes()]).toEqual([expected, expected])
      },
      { replicas },
    ),
)

test('[JB75] a command, or another use of its key, promotes only that job, and drops its arguments', () =>
  withCluster(async cluster => {
    const app = await paused(cluster, Echo)
    const args = range(4).map(n => ({ n, text: `secret-${n}` }))
    const runs = await app.startMany(
      Echo,
      args.map(one => ({ args: one })),
    )
    const [cancelled = '', repeated = '', reused = ''] = runs.map(({ key }) => key)
    await app.sagas.cancel(Echo, cancelled)
    await app.start(Echo, args[1] as Args, { key: repeated })
    await expect(app.start(Echo, { n: 9 }, { key: reused })).rejects.toMatchObject({
      code: 'SYNOD_KEY_REUSED',
    })
    expect(journalsOf(cluster).sort()).toEqual([cancelled, repeated])
    expect(rowsOf(cluster, chunkArgsType)[0]?.text.match(/secret-\d/g)).toEqual(['secret-2', 'secret-3'])
    await app.queues.resume(Mail)
    expect(await resultsOf(runs.slice(1))).toEqual([1, 2, 3])
    expect(await app.run(Echo, reused, args[2] as Args)).toBe(2)
    expect((await app.sagas.list()).runs).toHaveLength(4)
  }))

test('[JB75] a transaction that ends during a promotion loses no job', () =>
  withCluster(async cluster => {
    const app = await paused(cluster, Echo)
    const runs = await app.startMany(Echo, numbered(60))
    const ends = new Set<string>()
    for (const [turns, { key }] of runs.entries()) {
      const transaction = app.transaction(async tx => {
        const repeated = Promise.allSettled([tx.run(Echo, key, { n: turns })])
        await tx.get(Ledger, `${turns}`).append('booked')
        for (let turn = 0; turn < turns; turn++) await Promise.race([repeated, undefined])
      })
      ends.add(await transaction.then(() => 'committed', String))
    }
    expect((await app.queues.list())[0]?.depth).toBe(runs.length)
    expect([...ends]).toContainEqual(expect.stringContaining('await everything in its body'))
    await app.queues.resume(Mail)
    expect(await resultsOf(runs)).toEqual(range(runs.length))
  }))

test('[JB75] the promotions that arrive during a commit of their chunk wait for it, and share the next one', () =>
  withCluster(async cluster => {
    const app = await paused(cluster, Echo)
    const [first, ...others] = (await app.startMany(Echo, numbered(4))) as [RunHandle, ...RunHandle[]]
    const { journals } = app.wiring
    const slowCommit = Promise.withResolvers<void>()
    const changeChunk = journals.changeChunk.bind(journals)
    const changes = vi
      .spyOn(journals, 'changeChunk')
      .mockImplementationOnce((...input) => slowCommit.promise.then(() => changeChunk(...input)))
    const promotions = [journals.promote(first)]
    for (const run of others) {
      await cluster.sleep(50)
      promotions.push(journals.promote(run))
    }
    slowCommit.resolve()
    await Promise.all(promotions)
    expect(changes.mock.calls.map(([, { promoted }]) => promoted)).toEqual([[0], [1, 2, 3]])
    expect(journalsOf(cluster)).toHaveLength(4)
  }))

test('[JB74] a worker reports no more results than a chunk can store', () =>
  withCluster(async cluster => {
    const text = (n: number): string => `${n}`.repeat(10_000)
    const Job = job({ type: 'echoes', queue: Mail, run: ({ n }: Args) => text(n) })
    cluster.deploy(Job)
    const reports = vi.spyOn(OutcomeReports.prototype, 'add')
    onTestFinished(() => reports.mockRestore())
    const runs = await cluster.app.startMany(Job, numbered(10))
    expect(await Promise.all(runs.map(run => run.result()))).toEqual(range(10).map(text))
    const counts = reports.mock.calls.flatMap(([outcomes]) => outcomes.map(one => one.positions.length))
    expect(Math.max(...counts)).toBe(1)
  }))

test('[JB79] the callers of a client share one subscription to a chunk', () =>
  withCluster(async cluster => {
    const app = await paused(cluster, Echo)
    const client = cluster.connect({ worker: false })
    const watch = vi.spyOn(Subscriptions.prototype, 'watch')
    onTestFinished(() => watch.mockRestore())
    const [cancelled, late, ...runs] = (await client.startMany(Echo, numbered(20))) as [
      RunHandle<number>,
      RunHandle<number>,
      ...RunHandle<number>[],
    ]
    const [results, failure] = [resultsOf(runs), cancelled.result().catch(String)]
    await cluster.sleep(500)
    await cancelled.cancel('not needed')
    expect(await failure).toContain('not needed')
    const lateResult = late.result()
    await app.queues.resume(Mail)
    expect([await lateResult, ...(await results)]).toEqual(range(20).slice(1))
    expect(watch.mock.calls.map(([{ type }]) => type)).toEqual([chunkType, 'echoes'])
    expect(watch.mock.calls.map(([, , { signal }]) => signal?.aborted)).toEqual([true, true])
  }))

test('[JB75, ER1, ER3] erasing the key of a job treats it like any other run of that tenant', () =>
  withCluster(async cluster => {
    const app = await paused(cluster, Echo)
    const runs = await app.startMany(
      Echo,
      range(3).map(n => ({ args: { n, text: `secret-${n}` } })),
    )
    const [waiting, completed] = runs.map(({ key }) => `${key}/`) as [string, string]
    await expect(app.erase(waiting)).rejects.toThrow(ErasureBlocked)
    expect(await app.erase(waiting, { cancelSagas: true })).toEqual({ rows: 1 })
    await app.queues.resume(Mail)
    await resultsOf(runs.slice(1))
    expect(await app.erase(completed)).toEqual({ rows: 1 })
    expect(JSON.stringify(app.wiring.groups.all[0].changeStream.snapshot()).match(/secret-\d/g)).toEqual([
      'secret-2',
    ])
    expect((await app.sagas.list()).runs).toMatchObject([{ key: runs[2]?.key }])
  }))

type Reason = (cluster: Cluster, context: JobContext) => unknown

test.each<[string, Reason]>([
  ['progress', (_, { progress }) => progress(1)],
  ['transaction', (_, { transaction }) => transaction('book', tx => tx.get(Ledger, 'a').append('booked'))],
  ['a renewal', cluster => cluster.sleep(3_000)],
  [
    'a promotion',
    async cluster =>
      cluster.follower.wiring.journals.promote((await cluster.app.sagas.list()).runs[1] as never),
  ],
])('[JB76] after %s, a call keeps its slot, its context and its idempotency key', (_, reason) =>
  withCluster(async cluster => {
    const calls: unknown[] = []
    const Job = job({
      type: 'echoes',
      queue: queue({ name: 'mail', concurrency: 1 }),
      async run({ n }: Args, context) {
        const { idempotencyKey } = context
        calls.push(`start ${n}`)
        if (n === 0) await reason(cluster, context)
        await cluster.sleep(n === 0 ? 2_000 : 0)
        calls.push([context.attempt, context.signal.aborted, context.idempotencyKey === idempotencyKey])
        return n
      },
    })
    cluster.deploy(Job)
    const runs = await cluster.app.startMany(Job, numbered(2))
    expect(await resultsOf(runs)).toEqual([0, 1])
    expect(calls).toEqual(['start 0', [1, false, true], 'start 1', [1, false, true]])
    expect(journalsOf(cluster)).toEqual([runs[0]?.key])
  }),
)

test.each(['throws', 'times out'])('[JB76] a job that %s is retried with the same idempotency key', how =>
  withCluster(
    async cluster => {
      const keys: string[] = []
      const Job = job({
        type: 'echoes',
        queue: Mail,
        timeoutMs: 200,
        run(_: object, context) {
          if (keys.push(context.idempotencyKey) > 1) return context.attempt
          return how === 'throws' ? Promise.reject(new Error('busy')) : aborted(context)
        },
      })
      cluster.deploy(Job)
      const run = await startInChunk(cluster.app, Job, Mail)
      expect([await run.result(), new Set(keys).size]).toEqual([2, 1])
      const [step] = (await run.status())?.steps ?? []
      const [{ startedAt = 0, endedAt = 0 } = {}] = step?.attempts ?? []
      expect([step?.failedAttempts, endedAt - startedAt < 1_000]).toEqual([1, true])
    },
    { leaseMs: 30_000 },
  ),
)

test('[JB76] a cancellation aborts a running job long before its renewal, and spares its siblings', () =>
  withCluster(
    async cluster => {
      const release = Promise.withResolvers<number>()
      let started = 0
      const Job = job({
        type: 'echoes',
        queue: Mail,
        run: (_: Args, context) => {
          started += 1
          return Promise.race([aborted(context), release.promise])
        },
      })
      cluster.deploy(Job)
      const [first, second] = await cluster.app.startMany(Job, numbered(2))
      await cluster.until(() => started === 2)
      await first?.cancel()
      await cluster.sleep(500)
      expect((await first?.status())?.phase).toBe('cancelled')
      release.resolve(1)
      expect([await second?.result(), journalsOf(cluster)]).toEqual([1, [first?.key]])
    },
    { leaseMs: 30_000 },
  ))

test('[JB77] chunks and journals share the priorities, the order, the turns and the counts of their queue', () =>
  withCluster(async cluster => {
    const order: string[] = []
    const Single = queue({ name: 'mail', concurrency: 1 })
    const Job = job({
      type: 'echoes',
      queue: Single,
      queueKey: ({ id }: { id: string }) => id.slice(0, 1),
      run: ({ id }: { id: string }) => order.push(id),
    })
    cluster.deploy(Job)
    const { app } = cluster
    await app.queues.pause(Single)
    const start = (ids: string[], options = {}) =>
      app.startMany(
        Job,
        ids.map(id => ({ args: { id }, ...options })),
      )
    const runs = [
      ...(await start(['a1', 'a2', 'b1'])),
      ...(await start(['a3'], { key: 'own' })),
      ...(await start(['a4', 'b2'])),
      ...(await start(['a0'], { priority: 5 })),
    ]
    expect(await app.sagas.queues()).toMatchObject([{ depth: 7, running: 0 }])
    expect([...app.wiring.groups.all[0].journals.classes()]).toEqual([
      { type: 'echoes', state: 'waiting', count: 7 },
    ])
    await app.queues.resume(Single)
    await resultsOf(runs)
    expect(order[0]).toBe('a0')
    expect(order.filter(id => id.startsWith('a'))).toEqual(['a0', 'a1', 'a2', 'a3', 'a4'])
    expect(order.slice(1, 5).sort()).toEqual(['a1', 'a2', 'b1', 'b2'])
  }))

test('[QU4, JB77] a job arrives when it is started, and not when its transaction has started the first job', () =>
  withCluster(async cluster => {
    const order: number[] = []
    const Single = queue({ name: 'mail', concurrency: 1 })
    const Job = job({ type: 'echoes', queue: Single, run: ({ n }: Args) => order.push(n) })
    cluster.deploy(Job)
    const { app, follower } = cluster
    await app.queues.pause(Single)
    const [opened, overtaken] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
    const slow = app.transaction(async tx => {
      await tx.start(Job, { n: 0 })
      opened.resolve()
      await overtaken.promise
      await tx.start(Job, { n: 2 })
    })
    await opened.promise
    await cluster.sleep(200)
    await follower.start(Job, { n: 1 })
    await cluster.sleep(200)
    overtaken.resolve()
    await slow
    await app.queues.resume(Single)
    await cluster.until(() => order.length === 3)
    expect(order).toEqual([0, 1, 2])
  }))

test('[QU12] a drain cancels one chunk at a time, so that a backlog does not overload the process', () =>
  withCluster(async cluster => {
    const app = await paused(cluster, Echo)
    await app.startMany(Echo, numbered(250))
    await app.start(Echo, { n: 0 }, { key: 'own' })
    const { calls } = app.wiring
    const run = calls.run.bind(calls)
    let [running, maxRunning] = [0, 0]
    vi.spyOn(calls, 'run').mockImplementation((name, ...rest) => {
      if (name !== 'queues drain') return run(name, ...rest)
      maxRunning = Math.max(maxRunning, ++running)
      return run(name, ...rest).finally(() => running--)
    })
    expect([await app.queues.drain(Mail), maxRunning]).toEqual([{ cancelled: 251 }, 1])
  }))

test('[JB78] each completed job is kept for its retention period, and at most a tenth longer', () =>
  withCluster(async cluster => {
    const Job = job({
      type: 'echoes',
      queue: queue({ name: 'mail', concurrency: 1 }),
      retention: { completedMs: 20_000 },
      run: () => cluster.sleep(200),
    })
    cluster.deploy(Job)
    const { app } = cluster
    const runs = await app.startMany(
      Job,
      range(20).map(() => ({})),
    )
    const endedMs = await Promise.all(runs.map(run => run.result().then(cluster.nowMs)))
    const keptMs = new Map<string, number>()
    await cluster.until(async () => {
      const listed = (await app.sagas.list()).runs.map(({ key }) => key)
      for (const [at, { key }] of runs.entries())
        if (listed.includes(key)) keptMs.set(key, cluster.nowMs() - (endedMs[at] as number))
      return listed.length === 0
    })
    expect(Math.min(...keptMs.values())).toBeGreaterThan(19_800)
    // Expired rows are deleted in batches, which adds a delay.
    expect(Math.max(...keptMs.values())).toBeLessThan(23_500)
    expect([rowsOf(cluster, chunkType), rowsOf(cluster, chunkArgsType)]).toEqual([[], []])
  }))

test('[JB78] deleting a job drops its arguments, result and queue key, and the last one drops the chunk', () =>
  withCluster(async cluster => {
    const Job = job({
      type: 'echoes',
      queue: Mail,
      queueKey: ({ n }: Args) => `user-${n}`,
      run: ({ n }: Args) => `secret-out-${n}`,
    })
    cluster.deploy(Job)
    const { app } = cluster
    const runs = await app.startMany(
      Job,
      range(2).map(n => ({ args: { n, text: `secret-in-${n}` } })),
    )
    await Promise.all(runs.map(run => run.result()))
    const stored = () =>
      JSON.stringify(app.wiring.groups.all[0].changeStream.snapshot())
        .match(/secret-\w+-\d/g)
        ?.sort()
    await app.sagas.delete(Job, runs[0]?.key ?? '')
    expect(stored()).toEqual(['secret-in-1', 'secret-out-1'])
    const hasKeyOf = (user: string) =>
      rowsOf(cluster, chunkType)[0]?.text.includes(ticketFor('', Mail, user).key)
    expect(['user-0', 'user-1'].map(hasKeyOf)).toEqual([false, true])
    await app.sagas.delete(Job, runs[1]?.key ?? '')
    expect([stored(), rowsOf(cluster, chunkType), rowsOf(cluster, chunkArgsType)]).toEqual([
      undefined,
      [],
      [],
    ])
  }))

test('[IK8] generated keys do not count towards maxKeys, and the oldest completed jobs expire early', () =>
  withCluster(
    async cluster => {
      const Plain = job({ type: 'plain', run: () => 1 })
      const Kept = job({ type: 'kept', queue: Mail, retention: { completedMs: 3_600_000 }, run: () => 1 })
      cluster.deploy(Echo, Plain, Kept)
      const { app } = cluster
      const runs: RunHandle<number>[] = []
      for (const start of [
        () => app.startMany(Kept, [{}, {}]),
        () => app.startMany(Echo, [{ args: { n: 0 }, key: 'chosen' }]),
        () => app.startMany(Plain, [{}]),
        () => app.startMany(Echo, [{ args: { n: 1, text: 'x'.repeat(3_000) } }, { args: { n: 1 } }]),
        () => app.startMany(Echo, numbered(2)),
      ]) {
        const started = await start()
        await resultsOf(started)
        runs.push(started[0] as RunHandle<number>)
      }
      const exist = () => Promise.all(runs.map(async run => (await run.status()) !== undefined))
      await cluster.sleep(55_000)
      expect(await exist()).toEqual([true, true, true, true, true])
      await cluster.sleep(10_000)
      expect(await exist()).toEqual([true, true, false, false, true])
      expect(rowsOf(cluster, chunkArgsType)).toHaveLength(2)
    },
    { idempotency: { maxKeys: 1, maxResultBytes: 2_500 } },
  ))

test('[MG5, JB72] check finds the open jobs of a chunk', () =>
  withCluster(async cluster => {
    cluster.deploy(Echo)
    const { app } = cluster
    await resultsOf(await app.startMany(Echo, numbered(2)))
    await app.queues.pause(Mail)
    await app.startMany(Echo, numbered(3))
    expect(await app.check({ actors: [] })).toMatchObject({
      problems: [],
      checked: [{ type: 'echoes', count: 3 }],
    })
    expect((await app.check({ actors: [], runs: [] })).unchecked).toEqual([{ type: 'echoes', count: 3 }])
  }))

test.each([
  { started: 'in bulk', count: 1_000, rows: 0.07, bytes: 130 },
  { started: 'alone', count: 1, rows: 7, bytes: 2_800 },
])(
  '[JB70, JB74] a job that is started $started writes at most $rows rows and $bytes bytes',
  ({ count, rows, bytes }) =>
    withCluster(
      async cluster => {
        const Job = job({
          type: 'mails',
          queue: Mail,
          run: (_: { to: string; template: string }) => undefined,
        })
        cluster.deploy(Job)
        const args = { to: 'ann@example.com', template: 'welcome' }
        const runAll = async (length: number): Promise<unknown> => {
          const runs = await cluster.app.startMany(
            Job,
            range(length).map(() => ({ args })),
          )
          return Promise.all(runs.map(run => run.result()))
        }
        await runAll(1)
        const sent = vi.spyOn(SessionClient.prototype, 'send')
        onTestFinished(() => sent.mockRestore())
        await runAll(count)
        const writes = sent.mock.calls
          .map(([build]) => build(0))
          .flatMap((request): readonly Operation[] => (request.type === 'transact' ? request.operations : []))
          // The clock of the group is in a row that starts with a slash.
          .filter(({ op, key }) => op !== 'check' && !key.startsWith('/'))
        expect(writes.length / count).toBeLessThanOrEqual(rows)
        expect(JSON.stringify(writes).length / count).toBeLessThanOrEqual(bytes)
      },
      { leaseMs: 30_000 },
    ),
)
