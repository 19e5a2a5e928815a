/** Runs the simulation suites, and counts the histories from their output. */
import { type Count, firstLines, run, type StageContext, sum } from './stage.ts'

export interface SeedRange {
  /** A range that starts at 1 also runs the planted bugs. */
  readonly from: number
  readonly seeds: number
}

export async function simulate(context: StageContext, ranges: readonly SeedRange[]): Promise<Count> {
  const counts: Count[] = []
  for (const { from, seeds } of ranges) {
    const args = ['test/simulation/run.ts', '--seeds', String(seeds), '--from', String(from)]
    const { code, output } = await run(context, process.execPath, args)
    const [, passed, reported] = /^(\d+) passed, (\d+) failed$/m.exec(output) ?? []
    const failed = Math.max(Number(reported ?? 1), code === 0 ? 0 : 1)
    const causes = output.split('\n').filter(line => /^FAILED|^ {2}replay:|NOT CAUGHT|NEVER/.test(line))
    const failure = firstLines(
      [`seeds ${from} to ${from + seeds - 1}: exit code ${code}`, ...causes].join('\n'),
    )
    counts.push({ passed: Number(passed ?? 0), failed, failures: failed === 0 ? [] : [failure] })
  }
  return sum(counts)
}
