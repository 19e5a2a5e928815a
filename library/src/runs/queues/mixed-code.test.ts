import { expect, test, vi } from 'vitest'
import { job, queue, saga, workflow } from '../../index.ts'
import { hang } from '../worker/sagas.fixture.ts'
import { type Cluster, overrideLimits, range, withCluster } from '../workflows/workflows.fixture.ts'
import { publishing } from './model/publications.ts'
import { slotsRow } from './model/queue-actor.ts'

const Mail = queue({ name: 'mail', concurrency: 1 })
const mails = (concurrency: number, run: () => unknown = hang) =>
  job({ type: 'mails', queue: queue({ name: 'mail', concurrency }), run })
const statusOf = async ({ app }: Cluster) => (await app.queues.list())[0]
const backlog = range(6).map(() => ({}))

function shortenPublishing(): void {
  overrideLimits(publishing, { producerIntervalMs: 500, workerIntervalMs: 500, timeoutMs: 6_000 })
}

test.each([undefined, 3])(
  '[QU6] old producers do not raise the limit of the workers (replicas: %s)',
  replicas =>
    withCluster(
      async cluster => {
        shortenPublishing()
        const run = vi.fn(hang)
        const Old = mails(5)
        cluster.deploy(Old)
        await cluster.app.startMany(Old, backlog)
        expect(await statusOf(cluster)).toMatchObject({ limits: { concurrency: 5 } })
        cluster.connect({ worker: true, runs: [mails(2, run)] })
        for (const _ of range(5)) {
          await cluster.sleep(2_000)
          await cluster.app.start(Old, {})
        }
        expect(await statusOf(cluster)).toMatchObject({ limits: { concurrency: 2 }, running: 2 })
        expect(run).toHaveBeenCalledTimes(2)
      },
      { worker: false, replicas },
    ),
)

test('[QU6, QU22] an old worker keeps the limit of idle newer members, until they are gone', () =>
  withCluster(async cluster => {
    shortenPublishing()
    const limitIs = async (concurrency: number) =>
      (await statusOf(cluster))?.limits.concurrency === concurrency
    cluster.deploy(mails(5))
    cluster.connect()
    await cluster.until(() => limitIs(5))
    cluster.deploy(mails(2))
    await cluster.until(() => limitIs(2))
    for (const _ of range(8)) {
      await cluster.sleep(1_000)
      expect(await limitIs(2)).toBe(true)
    }
    cluster.deploy(mails(5))
    await cluster.until(() => limitIs(5))
  }))

test.each(['job', 'workflow'])(
  '[QU14] the %s of a dead worker frees its slot for a step in another group',
  kind =>
    withCluster(
      async cluster => {
        const run = vi.fn(hang)
        const Digest = job({ type: 'digests', queue: Mail, run: () => 'sent' })
        cluster.deploy(
          kind === 'job'
            ? mails(1, run)
            : workflow({ type: 'mails', run: ctx => ctx.step('send', run, { queue: Mail }) }),
        )
        const { groups } = cluster.app.wiring
        const keyOutside = (type: string, row: string) =>
          [...'abcdefgh'].find(key => groups.of(`${key}/${type}`) !== groups.of(row)) as string
        const mail = keyOutside('mails', slotsRow('mail'))
        await cluster.start(mail)
        await cluster.until(() => run.mock.calls.length > 0)
        cluster.deploy(Digest)
        const digest = keyOutside('digests', `${mail}/mails`)
        await cluster.start(digest)
        await cluster.settles('completed', digest)
      },
      { replicas: 3 },
    ),
)

test.each([{}, { replicas: 3 }])(
  '[QU24] the status of a renamed queued step names the cause until a worker has it (%o)',
  options =>
    withCluster(async cluster => {
      const named = (step: string) =>
        saga({ type: 'mails', steps: { [step]: { queue: Mail, call: () => 1 } } })
      const Old = named('send')
      cluster.deploy(named('deliver'))
      const client = cluster.connect({ worker: false, runs: [Old] })
      await client.transaction(tx => tx.run(Old, 'a', {}))
      const cause = 'the deployed code does not define this step'
      await cluster.until(async () => (await client.sagas.status(Old, 'a'))?.waitingFor?.includes(cause))
      const waitingFor = expect.stringContaining(`send: waiting in queue mail; ${cause}`)
      expect(await cluster.status()).toMatchObject({
        state: 'waiting',
        waitingFor,
        steps: [{ isParked: false, error: expect.stringContaining(cause) }],
      })
      expect((await client.sagas.list()).runs).toMatchObject([{ waitingFor }])
      expect((await client.queues.list())[0]?.waitReasons).toEqual([
        {
          cause: 'noWorker',
          message: 'no running worker defines the step "send" of mails',
          type: 'mails',
          step: 'send',
        },
      ])
      cluster.connect({ runs: [Old] })
      await cluster.settles('completed')
      expect((await statusOf(cluster))?.waitReasons).toBeUndefined()
    }, options),
)
