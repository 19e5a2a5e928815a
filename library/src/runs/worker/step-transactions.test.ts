import { expect, test } from 'vitest'
import { ResultExpired } from '../../data/idempotency/model/records.ts'
import type { Transaction } from '../../data/model/transaction.ts'
import { job } from '../jobs/model/definition.ts'
import { saga } from '../journal/definition.ts'
import { Impossible } from '../journal/errors.ts'
import { transactionRecordLimits } from '../journal/step-transactions.ts'
import { queue } from '../queues/model/definition.ts'
import { type Cluster, flow, overrideLimits, range, withCluster } from '../workflows/workflows.fixture.ts'
import { Ledger } from './sagas.fixture.ts'

const shortKeys = { idempotency: { retentionMs: 1_000 } }
const slowRetry = { backoff: { initialMs: 3_000 } }
const credit =
  (entry: string, result: unknown = entry) =>
  async (tx: Transaction) => {
    await tx.get(Ledger, 'a').append(entry)
    return result
  }
const failFirst = <Value>(attempt: number, value: Value): Value => {
  if (attempt === 1) throw new Error('the mail service is down')
  return value
}
const rows = (cluster: Cluster) => cluster.app.wiring.groups.all[0].changeStream.snapshot()
const journal = (cluster: Cluster, type: string, key = 'a') => cluster.app.wiring.journals.read({ type, key })

test.each([
  ['without a queue', undefined],
  ['with a leased claim', queue({ name: 'credits', concurrency: 5 })],
])('[SG50] a transaction commits once, however late its job is retried or restarted: %s', (_, queued) =>
  withCluster(async cluster => {
    let isRejected = true
    const Job = job({
      type: 'credits',
      queue: queued,
      ...slowRetry,
      retention: { failedMs: 60_000, completedMs: 60_000 },
      async run(_args, context) {
        const result = failFirst(
          context.attempt,
          await context.transaction('credit', credit('c', new Date(5))),
        )
        if (isRejected) throw new Impossible('no address')
        return result
      },
    })
    cluster.deploy(Job)
    await cluster.start()
    await cluster.settles('compensated')
    isRejected = false
    await cluster.app.sagas.restart(Job, 'a')
    expect(await cluster.app.handle(Job, 'a').result()).toEqual(new Date(5))
    expect(await cluster.ledger()).toEqual(['c'])
    expect((await journal(cluster, 'credits'))?.transactions).toBeUndefined()
  }, shortKeys),
)

test('[SG50] transactions are identified by name and ID, in any order, and a failed one can be tried again', () =>
  withCluster(async cluster => {
    const errors: string[] = []
    const note = (error: Error) => void errors.push(error.message)
    const Job = job({
      type: 'credits',
      async run(_args, { transaction, attempt }) {
        const lose = (tx: Transaction) => credit('lost')(tx).then(() => Promise.reject(new Error('no')))
        await transaction('fee', lose).catch(error => note(error) ?? transaction('fee', credit('fee')))
        const ids = attempt === 1 ? [1, 2] : [3, 2, 1]
        const results = await Promise.all(ids.map(id => transaction('item', credit(`item ${id}`), { id })))
        await Promise.resolve()
          .then(() => transaction('item', credit('again'), { id: 2 }))
          .catch(note)
        return failFirst(attempt, results)
      },
    })
    cluster.deploy(Job)
    expect(await cluster.run()).toEqual(['item 3', 'item 2', 'item 1'])
    expect((await cluster.ledger()).sort()).toEqual(['fee', 'item 1', 'item 2', 'item 3'])
    expect(errors.slice(0, 2)).toEqual([
      'no',
      expect.stringMatching(/already used the transaction item\[2\].*pass \{ id \}/),
    ])
  }))

test('[SG50] an attempt that was cancelled or abandoned commits nothing', () =>
  withCluster(async cluster => {
    const outcomes: string[] = []
    const Job = job({
      type: 'credits',
      exclusiveAttempts: false,
      timeoutMs: 1_000,
      backoff: { initialMs: 60_000 },
      async run({ delayMs }: { delayMs: number }, context) {
        await cluster.sleep(delayMs)
        await context.transaction('credit', credit('late')).catch(error => outcomes.push(error.message))
      },
    })
    cluster.deploy(Job)
    await cluster.start('a', { delayMs: 500 })
    await cluster.start('b', { delayMs: 12_000 })
    await cluster.sleep(100)
    await cluster.app.sagas.cancel(Job, 'a')
    await cluster.until(() => outcomes.length === 2)
    expect(outcomes).toEqual(
      range(2).map(() => expect.stringContaining('this attempt has ended or was cancelled')),
    )
    expect(await cluster.ledger()).toEqual([])
  }))

test.each(['job', 'saga', 'workflow', 'client'])(
  '[SG51] once with the key of a running step lasts as long as the run: %s',
  kind =>
    withCluster(async cluster => {
      let app = cluster.app
      const call = async (key: string, attempt: number) =>
        failFirst(attempt, await app.once(key, credit('c')))
      const Type =
        kind === 'saga'
          ? saga({
              type: 'flows',
              steps: { one: { ...slowRetry, call: (_, key, { attempt }) => call(key, attempt) } },
            })
          : kind === 'workflow'
            ? flow(ctx =>
                ctx.step('one', ({ idempotencyKey, attempt }) => call(idempotencyKey, attempt), slowRetry),
              )
            : job({ type: 'flows', ...slowRetry, run: (_, { key, attempt }) => call(key, attempt) })
      cluster.deploy(Type)
      if (kind === 'client') cluster.restart({ worker: false })
      app = kind === 'client' ? cluster.connect() : cluster.follower
      expect(await cluster.run()).toEqual(kind === 'saga' ? { one: 'c' } : 'c')
      expect(await cluster.ledger()).toEqual(['c'])
    }, shortKeys),
)

test('[SG51, SG56] a new run under an expired key has its own effect and its own idempotency key', () =>
  withCluster(async cluster => {
    const keys: string[] = []
    const Job = job({
      type: 'credits',
      retention: { completedMs: 1_000 },
      async run({ entry }: { entry: string }, { key, idempotencyKey, attempt }) {
        keys.push(idempotencyKey)
        // The job does not wait for it, but the outcome does.
        if (attempt > 1) void cluster.app.once(key, credit(entry))
        failFirst(attempt, undefined)
      },
    })
    cluster.deploy(Job)
    await cluster.run('a', { entry: 'first' })
    await cluster.until(async () => (await cluster.status()) === undefined)
    await cluster.run('a', { entry: 'second' })
    expect(await cluster.ledger()).toEqual(['first', 'second'])
    expect(keys).toEqual([keys[0], keys[0], keys[2], keys[2]])
    expect(keys[2]).not.toBe(keys[0])
    expect(keys[0]).toMatch(/^[\da-f]{8}-[\da-f]{4}-8[\da-f]{3}-8[\da-f]{3}-[\da-f]{12}$/)
  }))

test('[SG51] an ordinary record of its key is honoured, and then outlasts its own retention', () => {
  return withCluster(
    async cluster => {
      const Job = job({
        type: 'credits',
        backoff: { initialMs: 1_000, factor: 6 },
        async run(_args, { key, attempt, transaction }) {
          await cluster.app.once(key, credit('c'))
          await transaction('other', () => undefined)
          if (attempt < 3) throw new Error('down')
        },
      })
      cluster.deploy(Job)
      await cluster.app.once('credits/a/run', credit('c'))
      expect(await cluster.run()).toBeUndefined()
      expect(await cluster.ledger()).toEqual(['c'])
    },
    { idempotency: { retentionMs: 3_000 } },
  )
})

test('[SG51] erase removes the record and a result that did not fit', () =>
  withCluster(async cluster => {
    const lengths: number[] = []
    const Job = job({
      type: 'credits',
      maxAttempts: 2,
      async run({ length }: { length: number }, { key }) {
        lengths.push(String(await cluster.app.once(key, credit('c', 'secret'.padEnd(length)))).length)
        throw new Error('down')
      },
    })
    cluster.deploy(Job)
    await cluster.run('acme/small', { length: 10 })
    await cluster.run('acme/large', { length: 100_000 })
    await cluster.settles('compensated', 'acme/large')
    expect(lengths).toEqual([10, 10, 100_000, 100_000])
    expect(await cluster.ledger()).toEqual(['c', 'c'])
    expect(JSON.stringify(rows(cluster))).toContain('secret')
    await cluster.app.erase('acme/')
    await cluster.sleep(500)
    expect(JSON.stringify(rows(cluster))).not.toMatch(/secret|small|large/)
  }))

test('[SG52] the records have a limit, and a workflow drops those of its completed steps', () =>
  withCluster(async cluster => {
    overrideLimits(transactionRecordLimits, { bytes: 300, onceResultBytes: 300 })
    const Job = job({
      type: 'credits',
      maxAttempts: 1,
      async run(_args, context) {
        for (const id of range(100)) await context.transaction('item', () => id, { id })
      },
    })
    const Flow = flow(async ctx => {
      for (const at of range(10)) await ctx.step('one', ({ key }) => cluster.app.once(key, credit(`${at}`)))
      await ctx.receive('end')
    })
    cluster.deploy(Flow, Job)
    await expect(cluster.app.run(Job, 'a', {})).rejects.toThrow('cannot exceed 300 bytes')
    await cluster.start()
    await cluster.settles('waiting')
    expect(await cluster.ledger()).toHaveLength(10)
    expect((await journal(cluster, 'flows'))?.transactions).toBeUndefined()
    expect(rows(cluster).filter(({ row }) => row.startsWith('flows/synod.once'))).toEqual([])
  }))

test('[SG52] an abandoned attempt cannot repeat the transaction after its run has completed', () =>
  withCluster(async cluster => {
    let late: unknown
    const Job = job({
      type: 'credits',
      exclusiveAttempts: false,
      timeoutMs: 100,
      async run(_args, { key, attempt }) {
        if (attempt > 1) return cluster.app.once(key, credit('c'))
        await cluster.sleep(15_000)
        late = await cluster.app.once(key, credit('c')).catch(error => error.message)
      },
    })
    cluster.deploy(Job)
    expect(await cluster.run()).toBe('c')
    await cluster.until(() => late !== undefined)
    expect(late).toContain('has already ended')
    expect(await cluster.ledger()).toEqual(['c'])
  }))

test.each(['progress', 'transaction'])(
  '[CY1] a job that loops over context.%s still reaches its timeout',
  method =>
    withCluster(async cluster => {
      const Job = job({
        type: 'loops',
        timeoutMs: 100,
        maxAttempts: 1,
        async run(_args, { signal, progress, transaction }) {
          for (let count = 0; count < 100_000; count++) {
            signal.throwIfAborted()
            await (method === 'progress' ? progress(count) : transaction('', () => 1).catch(() => 0))
          }
        },
      })
      cluster.deploy(Job)
      expect(String(await cluster.run())).toContain('timed out after 100 ms')
    }),
)

test('[SG51] other code cannot repeat the key of a step, during its run or afterwards', () =>
  withCluster(async cluster => {
    let uuid = ''
    const Job = job({
      type: 'credits',
      async run(_args, { key, idempotencyKey }) {
        await cluster.app.once(key, credit('first'))
        uuid = idempotencyKey
        await cluster.app.once(idempotencyKey, credit('second'))
        await cluster.sleep(1_000)
      },
    })
    cluster.deploy(Job)
    await cluster.start()
    const repeat = () => cluster.follower.once('credits/a/run', credit('again'))
    await cluster.until(async () => (await cluster.ledger()).length === 2)
    // A step that has lost its async context makes such a call.
    expect(await repeat()).toBe('first')
    await cluster.settles('completed')
    expect(await repeat()).toBe('first')
    await expect(cluster.app.once(uuid, credit('again'))).rejects.toThrow(
      'only the step that has committed it',
    )
    expect(await cluster.ledger()).toEqual(['first', 'second'])
  }))

test.each(['job', 'workflow'].flatMap(kind => [[kind, 10] as const, [kind, 100_000] as const]))(
  '[SG51] other code gets the result for the key of a %s (%d bytes), until its tenant is erased',
  (kind, length) =>
    withCluster(async cluster => {
      const result = 'secret'.padEnd(length)
      let stepKey = ''
      const run = async ({ key }: { key: string }): Promise<void> => {
        stepKey = key
        await cluster.app.once(key, credit('first', result))
      }
      cluster.deploy(
        kind === 'job'
          ? job({ type: 'flows', run: (_args, context) => run(context) })
          : flow(ctx => ctx.step('one', run)),
      )
      await cluster.run('müller%20/7')
      const repeat = () => cluster.connect({ worker: false }).once(stepKey, credit('again'))
      expect(await repeat()).toBe(result)
      await cluster.app.erase('müller%20/')
      await expect(repeat()).rejects.toThrow(ResultExpired)
      expect(JSON.stringify(rows(cluster))).not.toMatch(/secret|ller/)
      expect(await cluster.ledger()).toEqual(['first'])
    }),
)

test('[SG51] the late attempt of a deleted run does not use the record of a newer run with its key', () =>
  withCluster(async cluster => {
    const Job = job({
      type: 'credits',
      async run({ entry, delayMs }: { entry: string; delayMs: number }, { key }) {
        await cluster.sleep(delayMs)
        await cluster.app.once(key, credit(entry))
      },
    })
    cluster.deploy(Job)
    await cluster.start('a', { entry: 'deleted', delayMs: 12_000 })
    await cluster.sleep(100)
    await cluster.app.sagas.cancel(Job, 'a')
    await cluster.until(() => cluster.app.sagas.delete(Job, 'a').catch(() => false))
    await cluster.run('a', { entry: 'new', delayMs: 4_000 })
    expect(await cluster.ledger()).toEqual(['new'])
  }))
