/** A report by day and status, compared with `GROUP BY` on a covering index. */
import { monitorEventLoopDelay } from 'node:perf_hooks'
import type { BenchReport, Figure } from '../figures/figure.ts'
import type { Value } from '../figures/value.ts'
import { interleaveRounds } from '../harness/interleave.ts'
import type { BenchOptions } from '../harness/options.ts'
import { findPostgres, missingPostgres } from '../peers/postgres.ts'
import { loadTickets, type Report } from './tickets.ts'

const tenants = [10_000, 30_000, 100_000]
const timeZone = 'Europe/Berlin'

export async function benchAggregate({ seconds, progress }: BenchOptions): Promise<BenchReport> {
  const header = { bench: 'aggregate', title: 'reports by day and status, one process and one caller' }
  if (findPostgres() === undefined) return { ...header, figures: [], notes: [missingPostgres] }
  progress('aggregate: loading')
  const tickets = await loadTickets(tenants)
  const [figures, values]: [Figure[], Value[]] = [[], []]
  try {
    for (const size of tenants) {
      progress(`aggregate: ${size} rows`)
      const what = `${size.toLocaleString('en-US')} rows`
      await tickets.restart()
      const startMs = performance.now()
      await tickets.synod(`${size}`, timeZone)
      values.push({
        what: `${what}, first report after a start`,
        ours: performance.now() - startMs,
        unit: 'ms',
      })
      const stalls = monitorEventLoopDelay({ resolution: 1 })
      const sides = [tickets.synod, tickets.postgres].map(report => ({ report, calls: 0, ms: 0 }))
      await interleaveRounds(sides, seconds, async (side, roundSeconds) => {
        if (side.report === tickets.synod) stalls.enable()
        const roundMs = performance.now()
        side.calls += await repeat(side.report, `${size}`, roundMs + 1_000 * roundSeconds)
        side.ms += performance.now() - roundMs
        stalls.disable()
      })
      const [ours = 0, theirs = 0] = sides.map(({ calls, ms }) => (1_000 * calls) / ms)
      figures.push({
        what,
        ours: { rate: ours },
        peer: { name: tickets.postgresName, rate: theirs },
        floor: { ratio: 0.5 },
      })
      values.push({
        what: `${what}, stall of the event loop, p99`,
        ours: stalls.percentile(99) / 1e6,
        unit: 'ms',
        goal: 50,
      })
    }
  } finally {
    await tickets.stop()
  }
  return { ...header, figures, values, notes: [] }
}

async function repeat(report: Report, tenant: string, untilMs: number): Promise<number> {
  let calls = 0
  for (; performance.now() < untilMs; calls++) await report(tenant, timeZone)
  return calls
}
