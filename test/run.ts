/** `pnpm test`: parses the command line, runs the stages, and prints the summary. See `test/README.md`. */

import { endWithRunner } from '../cluster/src/cli/package-runner.ts'
import { readArguments } from './arguments.ts'
import { runStages, summarize } from './runner/pipeline.ts'
import { withSlowdown } from './runner/slowdown.ts'
import { stagesOf } from './runner/stages.ts'
import { fixedSeed, seedOfDate, testSeed } from './seed.ts'
import { stageTimeoutMs } from './timeouts.ts'

const maxCpuSlowdown = 10
const stageNames = stagesOf('all').map(({ name }) => name)
const usage = `pnpm test                  the CI suite: fixed seeds; stops at the first failing stage
pnpm test ci STAGE …       these stages of the CI suite
pnpm test all              the full suite: every test, with a seed from the date
pnpm test [all] STAGE …    these stages of the full suite
  --seed N                 repeat a run with the seed that it printed
  --cpu-slowdown N         leave the tests about 1/N of each core (at most ${maxCpuSlowdown})
  --fsync-delay-ms N       add N ms to every fsync (Linux; needs a C compiler)

stages: ${stageNames.join(', ')}`

function rejectUsage(message: string): never {
  console.error(`${message}\n\n${usage}`)
  process.exit(2)
}

const { names, numbers } = readArguments(['seed', 'cpu-slowdown', 'fsync-delay-ms'], {
  usage,
  names: ['ci', 'all', ...stageNames],
})
if (names.includes('ci') && names.includes('all')) rejectUsage('choose either ci or all')
const suite = names.length === 0 || names.includes('ci') ? 'ci' : 'all'
const selected = names.filter(name => stageNames.includes(name))
const stages = stagesOf(suite).filter(({ name }) => selected.length === 0 || selected.includes(name))
const absent = selected.find(name => !stages.some(stage => stage.name === name))
if (absent !== undefined) rejectUsage(`only the full suite has the stage ${absent}: pnpm test all ${absent}`)
const { 'cpu-slowdown': cpuSlowdown = 1, 'fsync-delay-ms': fsyncDelayMs = 0 } = numbers
if (cpuSlowdown > maxCpuSlowdown) rejectUsage(`--cpu-slowdown must be at most ${maxCpuSlowdown}`)

const defaultSeed = suite === 'ci' ? fixedSeed : seedOfDate(new Date())
const seed = numbers.seed ?? (process.env.SYNOD_TEST_SEED ? testSeed : defaultSeed)
const interrupt = new AbortController()
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'])
  process.on(signal, () => interrupt.abort(new Error(`interrupted by ${signal}`)))
process.stdout.on('error', error => interrupt.abort(error))
// npx does not forward every signal.
endWithRunner()

const options = Object.entries({ seed, ...numbers })
console.log(
  [`${suite === 'ci' ? 'CI' : 'full'} suite`, ...options.map(option => option.join(' '))].join(', '),
)
const results = await withSlowdown({ cpuSlowdown, fsyncDelayMs }, env => {
  Object.assign(process.env, env)
  return runStages(stages, {
    seed,
    stopOnFailure: suite === 'ci' && cpuSlowdown === 1 && fsyncDelayMs === 0,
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
