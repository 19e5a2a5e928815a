/** Runs the simulation suites, and counts the histories from their output. */
import { type Count, firstLines, run, type StageContext, sum } from './stage.ts'

export interface SeedRange {
  readonly from: number
  readonly seeds: number
  /** How many of the first seeds to leave out, because another suite runs them. */
  readonly skip?: number
  /** Unless this is false, a range that starts at 1 also runs the planted bugs. */
  readonly planted?: boolean
}

export async function simulate(context: StageContext, ranges: readonly SeedRange[]): Promise<Count> {
  const counts: Count[] = []
  for (const { from, seeds, skip = 0, planted = true } of ranges) {
    const args = ['test/simulation/run.ts', '--seeds', String(seeds), '--from', String(from)]
    args.push('--skip', String(skip), ...(planted ? [] : ['--no-planted']))
    const { code, output } = await run(context, process.execPath, args)
    const [, passed, reported] = /^(\d+) passed, (\d+) failed$/m.exec(output) ?? []
    const failed = Math.max(Number(reported ?? 1), code === 0 ? 0 : 1)
    const causes = output.split('\n').filter(line => /^FAILED|^ {2}replay:|NOT CAUGHT|NEVER/.test(line))
    const failure = firstLines(
      [`seeds ${from + skip} to ${from + seeds - 1}: exit code ${code}`, ...causes].join('\n'),
    )
    counts.push({ passed: Number(passed ?? 0), failed, failures: failed === 0 ? [] : [failure] })
  }
  return sum(counts)
}
