/** `pnpm sim`: runs simulated histories of the protocols. The suites live in the test package of this repository. */

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { suggestion } from '@synod/cluster/config/suggestions.ts'
import { exitCode, Failure, writableFile } from '@synod/cluster/process/failure.ts'
import { within } from '../program/arguments.ts'
import { type CommandDefinition, usageError } from '../program/command.ts'

const suites = fileURLToPath(new URL('../../../test/simulation/run.ts', import.meta.url))
const models = fileURLToPath(new URL('../../../test/simulation/search.ts', import.meta.url))

/** The models of the test package (simulation/search/models.ts), which is not part of every installation. */
export const searched: readonly string[] = [
  'paxos',
  'slow-commit',
  'reads',
  'queries',
  'queries-failover',
  'queries-disk',
  'commit',
  'conflict',
  'saga',
  'saga-small',
  'saga-upgrade',
  'saga-attempts',
  'saga-by-key',
  'saga-undo',
  'saga-results',
  'saga-abandoned',
  'saga-crashes',
  'saga-irreversible',
  'saga-irreversible-added',
  'saga-no-definition',
  'saga-queue',
  'saga-shutdown',
  'saga-restart',
]

const atLeast0 = within(0)

interface Options {
  readonly suite?: string
  readonly seeds?: number
  readonly from?: number
  readonly jobs?: number
  readonly seed?: number
  readonly without?: string
  readonly clients?: number
  readonly trace?: string
  readonly record?: string
  readonly details?: true
  /** False: leave out the planted bugs. */
  readonly planted?: string | false
  readonly searchPlanted?: true
  readonly search?: string
  readonly depth?: number
  readonly states?: number
}

export const sim: CommandDefinition = {
  examples: [
    'sim --suite paxos --seeds 1000 --jobs 2',
    'sim --suite paxos --seed 8123 --trace trace.jsonl',
    'sim --suite shop --seed 8123 --record shop.rec',
    'sim --suite transactions --seed 77 --without clog,pause --clients 2',
    'sim --search paxos --depth 8',
  ],
  define(command) {
    command
      .option('--suite <suite>', 'suite to run (default: all)')
      .option(
        '--seeds <n>',
        'number of seeds per suite (default: 100); 0 runs only the planted bugs',
        atLeast0,
      )
      .option('--from <n>', 'first seed (default: 1, which also runs the planted bugs)', atLeast0)
      .option('--jobs <n>', 'number of parallel processes (default: one per CPU)', within(1, 1_024))
      .option('--seed <n>', 'run only this seed, to replay a failure', atLeast0)
      .option('--without <kinds>', 'fault types to disable, such as clog,pause')
      .option('--clients <n>', 'maximum number of clients', atLeast0)
      .option('--trace <file>', 'with --seed: write every event, message and commit as JSON lines')
      .option('--record <file>', 'with --seed: save a flight recording')
      .option('--details', 'also print fault and event counts')
      .option('--planted <bug>', 'enable this deliberate bug; the run is expected to fail')
      .option('--no-planted', 'skip the planted bugs')
      .option('--search-planted', 'find and record seeds that expose the planted bugs')
      .option('--search <model>', `run the model checker on one of: ${searched.join(', ')}`)
      .option('--depth <n>', 'with --search: maximum number of steps', atLeast0)
      .option('--states <n>', 'with --search: maximum number of states', atLeast0)
      .action((options: Options) => act(options))
  },
}

async function act(options: Options): Promise<void> {
  refuse(options)
  const { search, ...others } = options
  const runner = search === undefined ? suites : models
  if (!existsSync(runner)) throw new Failure('the simulation suites are not part of this installation')
  const named = Object.entries({
    model: search,
    ...others,
    trace: others.trace === undefined ? undefined : writableFile(others.trace),
    record: others.record === undefined ? undefined : writableFile(others.record),
  })
  const args = named.flatMap(([name, value]) => argument(name, value))
  const child = spawn(process.execPath, [runner, ...args], { stdio: 'inherit' })
  const [code] = await once(child, 'exit')
  process.exitCode = code ?? exitCode.failed
}

function argument(name: string, value: string | number | boolean | undefined): string[] {
  if (value === undefined) return []
  if (value === false) return [`--no-${name}`]
  return value === true ? [flag(name)] : [flag(name), String(value)]
}

const flag = (name: string) => `--${name.replace(/[A-Z]/g, letter => `-${letter.toLowerCase()}`)}`

const ofSearch = ['depth', 'states'] as const
const ofSuites = [
  'suite',
  'seeds',
  'from',
  'jobs',
  'seed',
  'without',
  'clients',
  'trace',
  'record',
  'details',
  'searchPlanted',
] as const
/** A single seed is one history, so there is nothing to run side by side. */
const ofBatch = ['seeds', 'from', 'jobs'] as const

/** Also refuses options that would have no effect. */
function refuse(options: Options): void {
  const { search, suite, seed, trace, record } = options
  const given = (names: readonly (keyof Options)[]) => names.find(name => options[name] !== undefined)
  if (search !== undefined) {
    if (!searched.includes(search)) {
      throw usageError(
        `--search: there is no model ${JSON.stringify(search)}; ${suggestion(search, searched)}`,
      )
    }
    const idle = given(ofSuites)
    if (idle !== undefined) throw usageError(`${flag(idle)} has no effect with --search`)
    return
  }
  const lonely = given(ofSearch)
  if (lonely !== undefined) throw usageError(`${flag(lonely)} requires --search`)
  if (trace !== undefined && seed === undefined) throw usageError('--trace requires --seed')
  if (record !== undefined && seed === undefined) throw usageError('--record requires --seed')
  if (seed === undefined) return
  if (suite === undefined) throw usageError('--seed requires --suite, for example --suite paxos')
  const idle = given(ofBatch)
  if (idle !== undefined)
    throw usageError(`${flag(idle)} has no effect with --seed, which runs a single simulation`)
}
