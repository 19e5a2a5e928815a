/** `pnpm test`: parses the command line, runs the stages, and prints the summary. See `test/README.md`. */

import { endWithRunner } from '../cli/src/program/package-runner.ts'
import { readArguments } from './arguments.ts'
import { runStages, summarize } from './runner/pipeline.ts'
import { type Plan, planOf, stageNames, UsageError } from './runner/plan.ts'
import { withSlowdown } from './runner/slowdown.ts'
import { fixedSeed, seedOfDate, testSeed } from './seed.ts'
import { stageTimeoutMs } from './timeouts.ts'

const maxCpuSlowdown = 10
const suiteTitles = { quick: 'quick suite', rest: 'rest of the CI suite', ci: 'CI suite', all: 'full suite' }
const usage = `pnpm test                  the quick suite: run it after every change
pnpm test ci               the CI suite, which includes the quick suite
pnpm test rest             the CI suite without the quick suite
pnpm test all              the full suite: every test, with a seed from the date
pnpm test changed [BASE]   the stages of the full suite that the changes since BASE concern
                           (default: since the branch left origin/HEAD, or else main)
pnpm test [SUITE] STAGE …  these stages of quick, ci, rest or all (default: all)
pnpm test list …           print the stages that the other arguments select, and run nothing
  --seed N                 repeat a run with the seed that it printed
  --cpu-slowdown N         leave the tests about 1/N of each core (at most ${maxCpuSlowdown})
  --fsync-delay-ms N       add N ms to every fsync (Linux; needs a C compiler)

stages: ${stageNames.join(', ')}`

function rejectUsage(message: string): never {
  console.error(`${message}\n\n${usage}`)
  process.exit(2)
}

function readPlan(words: readonly string[]): Plan {
  try {
    return planOf(words)
  } catch (error) {
    if (error instanceof UsageError) rejectUsage(error.message)
    throw error
  }
}

const { names, numbers } = readArguments(['seed', 'cpu-slowdown', 'fsync-delay-ms'], {
  usage,
  names: 'any',
})
const { 'cpu-slowdown': cpuSlowdown = 1, 'fsync-delay-ms': fsyncDelayMs = 0 } = numbers
if (cpuSlowdown > maxCpuSlowdown) rejectUsage(`--cpu-slowdown must be at most ${maxCpuSlowdown}`)

const isListing = names[0] === 'list'
const { suite, stages, reasons } = readPlan(names.slice(isListing ? 1 : 0))
for (const reason of reasons) console.error(reason)
if (isListing) {
  console.log(stages.map(({ name }) => name).join('\n'))
  process.exit(0)
}

const defaultSeed = suite === 'all' ? seedOfDate(new Date()) : fixedSeed
const seed = numbers.seed ?? (process.env.SYNOD_TEST_SEED ? testSeed : defaultSeed)
const interrupt = new AbortController()
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'])
  process.on(signal, () => interrupt.abort(new Error(`interrupted by ${signal}`)))
process.stdout.on('error', error => interrupt.abort(error))
// npx does not forward every signal.
endWithRunner()

const options = Object.entries({ seed, ...numbers })
console.log([suiteTitles[suite], ...options.map(option => option.join(' '))].join(', '))
const results = await withSlowdown({ cpuSlowdown, fsyncDelayMs }, env => {
  Object.assign(process.env, env)
  return runStages(stages, {
    seed,
    stopOnFailure: suite !== 'all' && cpuSlowdown === 1 && fsyncDelayMs === 0,
    requireAllStages: !['', '0', 'false'].includes(process.env.CI ?? ''),
    stageTimeoutMs: stageTimeoutMs * cpuSlowdown,
    signal: interrupt.signal,
    write: text => process.stdout.write(text),
  })
}).catch((error: Error) => {
  console.log(`not ok: ${error.message}\n\n0 passed, 1 failed`)
  process.exit(1)
})
const flags = options.map(([name, value]) => `--${name} ${value}`).join(' ')
const { text, isSuccess } = summarize(results, stage => `npx -y pnpm test ${suite} ${stage} ${flags}`)
console.log(text)
process.exitCode = isSuccess ? 0 : 1
