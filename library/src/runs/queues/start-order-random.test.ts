/** Starts jobs of all kinds without waiting for each other. The model is the list of the calls. */
import { Simulation } from '@synod/runtime/simulation'
import { expect, test } from 'vitest'
import type { Transaction } from '../../data/model/transaction.ts'
import { job } from '../jobs/model/definition.ts'
import { range, withCluster } from '../workflows/workflows.fixture.ts'
import { queue } from './model/definition.ts'

interface Args {
  readonly id: number
  readonly doc: string
  readonly text: string
}

/** A `generated` key leads to a chunk, or to a short journal if the job is alone. A `large` job has a full journal. */
const kinds = ['generated', 'generated', 'generated', 'own', 'large', 'dedupe'] as const

/** With `perKey`, the queue is open. The other one is paused, because it admits a job as soon as that is durable. */
test.each(range(12))('[QU4, QU26] the jobs of a key run in the order of their starts (seed %i)', seed => {
  const random = new Simulation({ seed, nodes: ['n1'] }).random.fork('starts')
  const isPerKey = seed % 2 === 0
  const Sync = queue({ name: 'sync', ...(isPerKey ? { perKey: { concurrency: 1 } } : { concurrency: 1 }) })
  const [started, ran]: [Args[], Args[]] = [[], []]
  const queueKey = ({ doc }: Args): string => doc
  const types = ['saves', 'removals'].map(type =>
    job({ type, queue: Sync, queueKey, run: (args: Args) => void ran.push(args) }),
  )
  const draw = () => {
    const [id, kind] = [started.length, random.pick(kinds)]
    const args = { id, doc: random.pick(['a', 'a', 'b']), text: kind === 'large' ? 'x'.repeat(9_000) : '' }
    started.push(args)
    return { args, ...(kind === 'own' && { key: `k${id}` }), ...(kind === 'dedupe' && { dedupe: `d${id}` }) }
  }
  const idsOf = (jobs: readonly Args[]): number[][] =>
    ['a', 'b'].map(key => jobs.filter(({ doc }) => doc === key).map(({ id }) => id))
  const program: Parameters<typeof withCluster>[0] = async cluster => {
    cluster.deploy(...types)
    const app = seed % 3 === 0 ? cluster.connect({ worker: false }) : cluster.follower
    const start = (): Promise<unknown> => {
      const type = random.pick(types)
      if (random.chance(0.25)) return app.startMany(type, range(random.integer(1, 3)).map(draw))
      const { args, ...options } = draw()
      return app.start(type, args, options)
    }
    // QU26 orders the starts within a transaction, but not with those that overlap it.
    const startInTransaction = async (): Promise<void> => {
      const calls = range(random.integer(1, 4)).map(() => ({ type: random.pick(types), ...draw() }))
      const body = (tx: Transaction) =>
        Promise.all(calls.map(({ type, args, ...options }) => tx.start(type, args, options)))
      await app.transaction(body)
    }
    for (const _ of range(3)) {
      if (!isPerKey) await cluster.app.queues.pause(Sync)
      const starts: Promise<unknown>[] = []
      for (const _ of range(8)) {
        starts.push(start())
        if (random.chance(0.3)) await cluster.sleep(random.integer(0, 2))
      }
      await Promise.all(starts)
      // Each of these is alone in its turn, and arrives while earlier jobs may still wait.
      for (const _ of range(3)) await (random.chance(0.5) ? startInTransaction() : start())
      if (!isPerKey) await cluster.app.queues.resume(Sync)
      await cluster.until(() => ran.length === started.length)
      expect(idsOf(ran)).toEqual(idsOf(started))
    }
  }
  return withCluster(program, { replicas: seed % 4 < 2 ? 3 : undefined }, seed)
})

test('[QU26] a start that is rejected fails alone, and the others of its key keep their order', () =>
  withCluster(async cluster => {
    const ran: number[] = []
    const Sync = queue({ name: 'sync', perKey: { concurrency: 1 } })
    const run = ({ n }: { n: number }): void => void ran.push(n)
    const Save = job({ type: 'saves', queue: Sync, queueKey: () => 'a', run })
    cluster.deploy(Save)
    const keys = ['k', undefined, 'k', 'l', undefined]
    const ends = await Promise.allSettled(keys.map((key, n) => cluster.app.start(Save, { n }, { key })))
    expect(ends.map(({ status }) => status === 'rejected')).toEqual([false, false, true, false, false])
    await cluster.until(() => ran.length === 4)
    expect(ran).toEqual([0, 1, 3, 4])
  }))
