/**
 * Runs simulation suites over seeds. `pnpm sim` starts this program with the same options:
 *
 * ```
 * pnpm sim --suite ledger --seeds 100            the fixed seeds 1 to 100, then the planted bugs
 * pnpm sim --suite ledger --seeds 100 --from 501 --jobs 2
 * pnpm sim --suite ledger --seed 8123 --trace trace.jsonl --record seed.rec
 * pnpm sim --suite ledger --seeds 0 --search-planted
 * ```
 *
 * This program also takes `--skip N`, which leaves out the first N seeds of each batch.
 * The last line counts: `N passed, N failed`. The exit code is 1 if anything failed, and 2 for wrong usage.
 */
import { pnpm } from '../../cluster/src/config/command.ts'
import { type Batch, type Failure, isFailure, runBatch, taskOf } from './runner/batch.ts'
import { catchPlanted, plantedWithin, record, searchPlanted, seedsOf } from './runner/planted-seeds.ts'
import { Pool } from './runner/pool.ts'
import { endProgress, showProgress } from './runner/progress.ts'
import { replay } from './runner/replay.ts'
import { firstLine, showBatch, showDetails, showFailure, showReplay } from './runner/show.ts'
import { shrink } from './runner/shrink.ts'
import { Usage, type Wanted, wanted } from './runner/wanted.ts'
import type { Suite } from './suite.ts'

interface Count {
  readonly passed: number
  readonly failed: number
}

/** At most this many failures are shrunk and printed in full. The others are listed. */
const shown = 3

async function batch(pool: Pool, suite: Suite, wanted: Wanted): Promise<Count> {
  const { from, skip, planted, less, details, suites } = wanted
  const most = suites.length === 1 ? undefined : suite.maxSeeds
  const seeds = Math.min(wanted.seeds, most ?? wanted.seeds)
  if (seeds <= skip) return { passed: 0, failed: 0 }
  const range = `seeds ${from + skip} to ${from + seeds - 1}`
  const started = performance.now()
  const progress = (done: number, failed: number) => showProgress(suite, range, done, failed)
  const wish: Batch = {
    suite,
    from,
    seeds,
    skip,
    ...less,
    ...(planted === undefined ? {} : { planted }),
    progress,
  }
  progress(0, 0)
  const result = await runBatch(pool, wish)
  endProgress()
  const seconds = (performance.now() - started) / 1000
  showBatch(suite, result, range, seconds)
  for (const failure of result.failures.slice(0, shown)) {
    const smaller = await shrink(pool, wish, failure)
    showFailure(suite, smaller.failure, smaller.less, planted)
  }
  const more = result.failures.slice(shown).map(({ seed }) => seed)
  if (more.length > 0) console.log(`\n  failed as well: ${more.join(', ')}`)
  if (details) showDetails(result, seconds)
  return { passed: result.passed, failed: result.failures.length + result.missedGoals.length }
}

async function plant(pool: Pool, suite: Suite, { plant, jobs, planted, details }: Wanted): Promise<Count> {
  const bugs = planted === undefined ? suite.planted : [planted]
  if (bugs.length === 0) return { passed: 0, failed: 0 }
  const found = await (plant === 'search' ? search : replayed)(pool, suite, bugs, jobs)
  const caught = found.flatMap(({ bug, by }) => (by === undefined ? [] : [`  ${bug}: ${red(by)}`]))
  const missed = found.flatMap(({ bug, by }) =>
    by === undefined ? [`  ${bug}: NOT CAUGHT by ${plantedWithin} seeds`] : [],
  )
  console.log(`${suite.name}: ${caught.length} of ${bugs.length} planted bugs caught`)
  for (const line of [...missed, ...staleSeeds(suite, found), ...(details ? caught : [])]) console.log(line)
  return { passed: caught.length, failed: missed.length }
}

/** `by`: the first seed that shows the bug. */
interface Caught {
  readonly bug: string
  readonly by: Failure | undefined
}

function replayed(pool: Pool, suite: Suite, bugs: readonly string[], jobs: number): Promise<Caught[]> {
  return Promise.all(bugs.map(async bug => ({ bug, by: await catchPlanted(pool, suite, bug, jobs) })))
}

async function search(pool: Pool, suite: Suite, bugs: readonly string[], jobs: number): Promise<Caught[]> {
  const all: Caught[] = []
  for (const bug of bugs) {
    const found = await searchPlanted(pool, suite, bug, jobs)
    const seeds = found.map(({ seed }) => seed)
    record(suite, bug, seeds)
    all.push({ bug, by: found[0] })
  }
  return all
}

function red({ seed, error }: Failure): string {
  const line = firstLine(error.message)
  return `caught by seed ${seed}: ${line.length <= 160 ? line : `${line.slice(0, 160)}…`}`
}

/** A warning for each bug that took a search, which every run repeats until the record is updated. */
function staleSeeds(suite: Suite, found: readonly Caught[]): string[] {
  return found
    .filter(({ bug, by }) => by !== undefined && !seedsOf(suite, bug).includes(by.seed))
    .map(({ bug }) => {
      const update = `${pnpm} sim --suite ${suite.name} --seeds 0 --planted ${bug} --search-planted`
      return `  ${bug}: caught only by a search; to record its new seeds: ${update}`
    })
}

async function one(suite: Suite, { from: seed, planted, less, files }: Wanted): Promise<Count> {
  const outcome = await replay(
    taskOf({ suite, ...less, ...(planted === undefined ? {} : { planted }) }, seed),
    files,
  )
  if (isFailure(outcome)) showFailure(suite, outcome, less, planted)
  showReplay(suite, outcome, files)
  return isFailure(outcome) ? { passed: 0, failed: 1 } : { passed: 1, failed: 0 }
}

async function main(): Promise<void> {
  const what = wanted()
  const pool = new Pool(what.jobs)
  const total = { passed: 0, failed: 0 }
  const add = (count: Count) => {
    total.passed += count.passed
    total.failed += count.failed
  }
  for (const suite of what.suites) {
    if (what.one) add(await one(suite, what))
    else if (what.plant !== 'search' || what.seeds > 0) add(await batch(pool, suite, what))
    if (what.plant !== 'no') add(await plant(pool, suite, what))
  }
  pool.close()
  console.log(`${total.passed} passed, ${total.failed} failed`)
  process.exitCode = total.failed === 0 ? 0 : 1
}

try {
  await main()
} catch (error) {
  if (!(error instanceof Usage) && !(error instanceof TypeError && 'code' in error)) throw error
  console.error(error.message)
  process.exitCode = 2
}
