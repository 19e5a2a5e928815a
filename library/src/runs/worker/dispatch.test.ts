import { expect, onTestFinished, test, vi } from 'vitest'
import { ReadyWork } from '../../data/groups/ready-work.ts'
import { type Saga, type StepContext, saga } from '../journal/definition.ts'
import { RetryAfter, Undone } from '../journal/errors.ts'
import { currentJournalIn } from '../journal/journal-format.ts'
import { aborted, decline, flow, flows, range, withCluster } from '../workflows/workflows.fixture.ts'
import { hang } from './sagas.fixture.ts'

const limited = (call: (key: string) => unknown): Saga =>
  saga({
    type: 'jobs',
    steps: { work: { call: (_: object, key: string) => call(key), concurrency: 1 } },
  }) as Saga

test.each([
  ['saga', 2],
  ['saga', 1],
  ['workflow', 2],
  ['workflow', 1],
])(
  '[SG40] a shutdown uses an attempt of a %s only if it has no other (maxAttempts: %i)',
  (kind, maxAttempts) =>
    withCluster(
      async cluster => {
        const call = vi
          .fn(async (_: StepContext) => 'sent')
          .mockImplementationOnce(aborted)
          .mockRejectedValueOnce(new RetryAfter(0))
        cluster.deploy(
          kind === 'workflow'
            ? flow(ctx => ctx.step('send', call, { maxAttempts }))
            : saga({
                ...flows,
                steps: {
                  send: {
                    call: (_: object, _key: string, context: StepContext) => call(context),
                    maxAttempts,
                  },
                },
              }),
        )
        await cluster.start('a', {}, cluster.follower)
        await cluster.until(() => call.mock.calls.length > 0)
        await cluster.follower.wiring.end()
        await cluster.settles(maxAttempts === 1 ? 'compensated' : 'completed')
        expect(call.mock.calls.map(([{ attempt }]) => attempt)).toEqual(maxAttempts === 1 ? [1] : [1, 1, 2])
      },
      { drainMs: 2_000 },
    ),
)

test('[SG41, SG42] all workers share a backlog, which has no timers and delays no other lane', () =>
  withCluster(async cluster => {
    const gate = Promise.withResolvers<void>()
    const call = vi.fn(() => gate.promise)
    const Mail = saga({ type: 'mails', steps: { send: { call: () => 'sent' } } })
    cluster.deploy(limited(call), Mail)
    const workers = [...cluster.members, cluster.connect()]
    const producer = cluster.connect({ worker: false })
    await Promise.all(range(20).map(n => cluster.start(`k${n}`, {}, producer)))
    await cluster.until(() => call.mock.calls.length === 4)
    expect(workers.map(({ wiring }) => wiring.engine.activeCount)).toEqual([1, 1, 1, 1])
    const journals = cluster.app.wiring.groups.all[0].changeStream
      .snapshot()
      .filter(({ row }) => row.includes('jobs'))
    expect(journals.filter(({ kept }) => kept?.timers === undefined)).toHaveLength(16)
    expect(await producer.run(Mail, 'a')).toEqual({ send: 'sent' })
    gate.resolve()
    await Promise.all(range(20).map(n => cluster.run(`k${n}`)))
    expect(call).toHaveBeenCalledTimes(20)
  }))

test.each(range(Number(process.env.SEEDS ?? 12)))(
  '[SG41] without faults, the leader sends no hint twice, in whichever order responses arrive (seed %i)',
  seed =>
    withCluster(
      async cluster => {
        const take = vi.spyOn(ReadyWork.prototype, 'take')
        onTestFinished(() => take.mockRestore())
        const upTo = (max: number) => Math.floor(cluster.random() * max)
        const delay = () => cluster.sleep(upTo(20))
        const step = () => ({ call: delay, concurrency: 1 + upTo(2) })
        const undoable = () => ({ ...step(), undo: step() })
        const ship = { ...step(), call: () => delay().then(() => upTo(2) || decline()) }
        const hold = upTo(2) ? undoable() : { change: delay, concurrency: 1, undo: { change: delay } }
        cluster.deploy(saga({ ...flows, steps: { hold, charge: undoable(), ship } }))
        const hears = <Value>(promise: Promise<Value>) => promise.finally(delay)
        const clients = range(1 + upTo(2)).map(() =>
          cluster.connect({ worker: true }, () => false, { hears, sending: send => hears(send()) }),
        )
        const callers = [cluster.app, cluster.follower, ...clients, ...clients]
        const run = async (key: string) => {
          await cluster.sleep(upTo(2) * upTo(100))
          const outcome = await cluster.run(key, {}, callers[upTo(callers.length)])
          if (!(outcome instanceof Undone)) expect(outcome).toMatchObject({ ship: 1 })
        }
        await cluster.sleep(2_000)
        for (const round of range(4)) await Promise.all(range(8).map(() => run(`k${round}.${upTo(6)}`)))
        // Compensations continue after their callers have returned.
        await cluster.sleep(2_000)
        const hints = take.mock.results
          .flatMap(result => (result.type === 'return' ? result.value.items : []))
          .map(({ row, kept }) => `${row} at revision ${currentJournalIn(kept)?.revision}`)
        expect(hints.length).toBeGreaterThan(0)
        expect(hints.filter((hint, at) => hints.indexOf(hint) < at)).toEqual([])
      },
      { worker: seed % 3 === 2, replicas: seed % 2 ? 3 : undefined },
      seed,
    ),
)

test('[SG41] a client that waits for a slot of one step runs the next step after another client has run the first', () =>
  withCluster(
    async cluster => {
      const pack = vi.fn(async () => 'packed').mockImplementationOnce(hang)
      const steps = { pack: { call: () => pack(), concurrency: 1 }, ship: { call: () => 'shipped' } }
      cluster.deploy(saga({ ...flows, steps }))
      const busy = cluster.connect()
      await cluster.sleep(500)
      // The sagas are in different groups, and the poll of each group has reported the one free slot.
      await cluster.start('hanging')
      await cluster.until(() => pack.mock.calls.length === 1)
      await cluster.start('waiting')
      await cluster.until(() => busy.wiring.engine.activeCount === 2)
      // The hint is the saga's turn, so it does not wait behind this backlog (SG43).
      busy.wiring.engine.limiter.setBacklog('another group', ['flows execute call ship'])
      const assign = vi.spyOn(busy.wiring.engine, 'assign')
      const leaving = cluster.connect()
      pack.mockImplementationOnce(async () => {
        void leaving.wiring.engine.shutdown.suspend()
        return 'packed'
      })
      await cluster.settles('completed', 'waiting')
      expect(pack).toHaveBeenCalledTimes(2)
      expect(assign.mock.calls.filter(([{ journal }]) => journal.steps[0]?.state === 'done')).toHaveLength(1)
    },
    { worker: false, replicas: 3 },
  ))

test('[SG43] a saga that reaches a step just as its slot becomes free does not overtake the backlog', () =>
  withCluster(
    async cluster => {
      const order: string[] = []
      const slotFreed = Promise.withResolvers<void>()
      const prepare = { call: (_: object, key: string) => key.includes('old') || slotFreed.promise }
      const call = (_: object, key: string): Promise<void> => {
        order.push(key.includes('old') ? 'old' : 'new')
        return cluster.sleep(200)
      }
      cluster.deploy(saga({ ...flows, steps: { prepare, work: { call, concurrency: 1 } } }))
      const worker = cluster.connect()
      await Promise.all(['new', ...range(5).map(n => `old${n}`)].map(key => cluster.start(key)))
      await cluster.until(() => order.length === 3)
      worker.wiring.engine.limiter.onFreeSlot(slotFreed.resolve)
      await cluster.until(() => order.length === 6)
      expect(order.indexOf('new')).toBe(5)
    },
    { worker: false },
  ))
