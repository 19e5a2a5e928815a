/** What the writes of a run cost each replica. */
import { expect, test } from 'vitest'
import { job, queue, saga, workflow } from '../../index.ts'
import { append } from '../../runs/worker/sagas.fixture.ts'
import { type Cluster, withCluster } from '../../runs/workflows/workflows.fixture.ts'
import { entriesOf } from './run-entries.ts'

const call = (): string => 'receipt'
const Mails = queue({ name: 'mails', concurrency: 10 })

/** For each write of the run's row: the lists of its entries, and then its counters. */
async function writesOf(cluster: Cluster, definition: Parameters<Cluster['deploy']>[0]): Promise<string[]> {
  cluster.deploy(definition)
  await cluster.run('warm-up')
  const writes: string[] = []
  const kinds = (names: readonly string[]): string => names.map(name => name.split('/')[0]).join(' ')
  cluster.members[0]?.wiring.groups.all[0].changeStream.follow({
    changed({ changes }) {
      for (const { row, kept } of changes.filter(({ row }) => row === 'a/runs')) {
        const { positions = [], tally = [] } = entriesOf(row, kept) ?? {}
        writes.push(`${kinds(positions)} | ${kinds(tally.map(([counter]) => counter))}`)
      }
    },
    ended() {},
  })
  await cluster.run('a')
  await cluster.sleep(1_000)
  return writes
}

test.each([
  [
    'a job with its own key',
    job({ type: 'runs', queue: Mails, run: call }),
    ['l a q | keys l q p', 'l o | keys o q k', 'l | keys l'],
  ],
  [
    'a saga',
    saga({ type: 'runs', steps: { debit: append('debited'), charge: { call }, credit: append('credited') } }),
    ['l o | keys o', 'l | keys l'],
  ],
  [
    'a workflow of three calls',
    workflow({
      type: 'runs',
      async run(ctx) {
        for (const name of ['a', 'b', 'c']) await ctx.step(name, call)
      },
    }),
    ['l o | keys o', 'l o | keys o', 'l o | keys o', 'l | keys l'],
  ],
])('[SG30] the writes, entries and counters of %s', (_, definition, expected) =>
  withCluster(async cluster => expect(await writesOf(cluster, definition as never)).toEqual(expected)),
)

test('[SG30] runs that cannot become stuck are counted and listed once, after those that can', () =>
  withCluster(async cluster => {
    const Slow = job({
      type: 'runs',
      queue: queue({ name: 'one', concurrency: 1 }),
      run: () => cluster.sleep(100_000),
    })
    cluster.deploy(Slow)
    const [app] = cluster.members
    await app?.start(Slow, {}, { key: 'running' })
    await cluster.sleep(1_000)
    await app?.start(Slow, {}, { key: 'queued' })
    await app?.startMany(Slow, [{ args: {} }, { args: {} }])
    await cluster.sleep(62_000)
    const open = app?.wiring.openRuns().map(({ state, isStuck }) => `${state} ${isStuck}`)
    expect(open).toEqual(['running true', 'waiting false', 'waiting false', 'waiting false'])
    const group = app?.wiring.groups.all[0]
    const counts = group?.journals
      .classes()
      .map(one => [one.count, group.journals.stuckCount(one, group.now().earliestMs)])
    expect(counts).toEqual([
      [1, 1],
      [3, 0],
    ])
  }))
