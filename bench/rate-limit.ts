/** The decisions of a rate limit, compared with a fixed window that PostgreSQL keeps with one upsert. */
import pg from 'pg'
import { removeFolder } from '../cluster/src/launcher/temp-resources.ts'
import { join, rateLimit } from '../library/src/index.ts'
import type { BenchReport, Figure } from './figures/figure.ts'
import { scratchFolder } from './harness/cleanup.ts'
import { startClient } from './harness/connected.ts'
import { interleaveRounds } from './harness/interleave.ts'
import type { BenchOptions } from './harness/options.ts'
import { findPostgres, missingPostgres, startPostgres } from './peers/postgres.ts'

const callers = 16
const warmUpSeconds = 4
const rate = { count: 100, perMs: 60_000 }
const Posting = rateLimit({ name: 'posting', ...rate })
const workloads = [
  { what: 'grants for 10,000 keys', keys: 10_000, isClient: false },
  { what: 'refusals for one key', keys: 1, isClient: false },
  { what: 'grants, through connect', keys: 10_000, isClient: true },
] as const

const schema = 'create table limits (key text primary key, since timestamptz, grants int)'
const isExpired = `limits.since < now() - interval '${rate.perMs} ms'`
const upsert = `insert into limits values ($1, now(), 1) on conflict (key) do update
  set since = case when ${isExpired} then now() else limits.since end,
      grants = case when ${isExpired} then 1 else limits.grants + 1 end
  where ${isExpired} or limits.grants < ${rate.count}`

interface Side {
  readonly name: string
  take(key: string): Promise<unknown>
  decisions: number
}

export async function benchRateLimit({ seconds, progress }: BenchOptions): Promise<BenchReport> {
  const data = scratchFolder('rate-limit')
  const app = await join({ actors: [Posting], data })
  const remote = await startClient({ actors: [Posting] })
  const peer = findPostgres() && (await startPostgres({ schema, users: callers, isAlone: true }))
  const pool = peer && new pg.Pool({ connectionString: peer.url, max: callers })
  try {
    const figures: Figure[] = []
    for (const { what, keys, isClient } of workloads) {
      progress(`rate limit: ${what}`)
      const sides = (): Side[] => [
        {
          name: 'Synod',
          decisions: 0,
          take: key => (isClient ? remote.client : app).get(Posting, key).take(),
        },
        ...(peer && pool
          ? [
              {
                name: peer.name,
                decisions: 0,
                take: (key: string) => pool.query({ name: 'take', text: upsert, values: [key] }),
              },
            ]
          : []),
      ]
      const run = async (side: Side, roundSeconds: number): Promise<void> => {
        const endMs = performance.now() + 1_000 * roundSeconds
        const call = async (): Promise<void> => {
          for (; performance.now() < endMs; side.decisions++)
            await side.take(`${Math.floor(Math.random() * keys)}`)
        }
        await Promise.all(Array.from({ length: callers }, call))
      }
      await interleaveRounds(sides(), warmUpSeconds, run)
      const [ours, theirs] = (await interleaveRounds(sides(), seconds, run)).map(({ name, decisions }) => ({
        name,
        rate: decisions / seconds,
      }))
      figures.push({
        what,
        ours: { rate: ours?.rate ?? 0 },
        ...(theirs && { peer: theirs }),
        floor: { ratio: 0.5 },
      })
    }
    return {
      bench: 'rate-limit',
      title: `decisions of a rate limit, one process with ${callers} callers`,
      figures,
      notes: [
        peer ? 'the upsert keeps a fixed window, which can admit twice the limit' : missingPostgres,
        'through connect, the member shares the thread of the client',
      ],
    }
  } finally {
    await Promise.all([pool?.end(), app.leave(), remote.stop()])
    peer?.stop()
    removeFolder(data)
  }
}
