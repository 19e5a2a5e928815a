/** Runs the members of one commit under callgrind, which counts only between the marks of a workload. */
import { spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { removeFolder } from '../../cluster/src/launcher/temp-resources.ts'
import { ChildFailed, run } from '../harness/children.ts'
import { owned, scratchFolder } from '../harness/cleanup.ts'
import { freePorts } from '../harness/ports.ts'
import { type Counts, countsIn, namesOfCode } from './callgrind.ts'
import type { CostSettings } from './member.ts'
import { costWorkloads, tableWorkloadNames, type WorkloadName } from './workloads.ts'

/** The cost of one operation in one process. */
export interface Cost {
  readonly instructions: Counts
  /** By the main thread. */
  readonly allocatedBytes: number
}

const timeoutMs = 600_000
const heapMb = 200
const nodeFlags = [
  // V8 then has no background threads, and no heuristic that reads a clock.
  ...['--predictable', '--random-seed=1', '--hash-seed=1', '--expose-gc'],
  // A heap of a fixed size is collected at the same points in each run.
  ...[`--initial-old-space-size=${heapMb}`, `--max-old-space-size=${heapMb}`],
  ...['--min-semi-space-size=16', '--max-semi-space-size=16'],
  // A full collection discards optimized code, so one more or less would change the count by several percent.
  ...['--heap-growing-percent=1000', '--no-incremental-marking'],
  // A short warm-up then optimizes the code that a server would optimize within its first minutes.
  ...['--invocation-count-for-maglev=50', '--invocation-count-for-turbofan=300'],
  // V8 writes the address of each function into the working directory.
  ...['--perf-basic-prof', '--perf-basic-prof-path=.', '--no-compact-code-space'],
]
const callgrindFlags = [
  ...['--quiet', '--tool=callgrind', '--instr-atstart=no', '--dump-instr=yes', '--dump-line=no'],
  ...['--compress-pos=no', '--compress-strings=no', '--separate-recs=1'],
]
const script = join(import.meta.dirname, 'member.ts')

/** The costs of each workload on the first member, and on a follower if there are three members. */
export async function count(
  library: string,
  memberCount: 1 | 3,
  workloads: readonly WorkloadName[],
): Promise<Cost[][]> {
  const folder = scratchFolder('cost')
  const port = await freePorts(memberCount)
  const names = Array.from({ length: memberCount }, (_, at) => `n${at + 1}`)
  const members = Object.fromEntries(names.map((name, at) => [name, `127.0.0.1:${port + at}`]))
  const secret = randomUUID()
  const settingsOf = (at: number, task: CostSettings['task']): string => {
    const member = { name: `n${at + 1}`, members, secret, port: port + at, data: join(folder, `n${at + 1}`) }
    return JSON.stringify({ library, member, task } satisfies CostSettings)
  }
  const others = names
    .slice(1)
    .map(name => ({ requests: join(folder, `${name}.in`), responses: join(folder, `${name}.out`) }))
  for (const pipes of others) await run('mkfifo', Object.values(pipes), { timeoutMs })
  // Valgrind would take minutes to strip the types from the sources. The cache is valid only for the same flags.
  const place = { cwd: folder, env: { ...process.env, NODE_COMPILE_CACHE: join(folder, 'compiled') } }
  const hasTable = workloads.some(name => tableWorkloadNames.includes(name))
  const first = settingsOf(0, { type: hasTable ? 'fill' : 'load' })
  await run(process.execPath, [...nodeFlags, script, first], { timeoutMs, ...place })

  const tasks = [
    { type: 'call', workloads, others } as const,
    ...others.map(pipes => ({ type: 'follow', pipes }) as const),
  ]
  const costs = await Promise.all(
    tasks.map((task, at) =>
      runMember(settingsOf(at, task), place, at < 2 ? join(folder, `${at}`) : undefined),
    ),
  )
  removeFolder(folder)
  return costs.slice(0, 2).map(totals =>
    totals.map(({ instructions, allocatedBytes }, at) => {
      const { operations } = costWorkloads[workloads[at] as WorkloadName]
      return {
        instructions: new Map([...instructions].map(([name, sum]) => [name, sum / operations])),
        allocatedBytes: allocatedBytes / operations,
      }
    }),
  )
}

/** `output`: the start of the names of callgrind's files. A member without one is not counted. */
async function runMember(
  settings: string,
  place: { readonly cwd: string; readonly env: NodeJS.ProcessEnv },
  output?: string,
): Promise<Cost[]> {
  const valgrind =
    output === undefined ? [] : ['valgrind', ...callgrindFlags, `--callgrind-out-file=${output}`]
  const [file = '', ...args] = [...valgrind, process.execPath, ...nodeFlags, script, settings]
  const child = owned(spawn(file, args, { ...place, stdio: ['pipe', 'pipe', 'inherit'] }))
  const closed = once(child, 'close')
  const mapFile = join(place.cwd, `perf-${child.pid}.map`)
  const tell = (...command: string[]) => run('vgdb', [`--pid=${child.pid}`, ...command], { timeoutMs })
  const costs: Cost[] = []
  for await (const line of createInterface({ input: child.stdout })) {
    if (output !== undefined && line === 'start') await tell('instrumentation', 'on')
    else if (output !== undefined) {
      await tell('dump', '-c', 'instrumentation', 'off')
      const dump = readFileSync(`${output}.${costs.length + 1}`, 'utf8')
      const instructions = countsIn(dump, namesOfCode(readFileSync(mapFile, 'utf8')))
      costs.push({ instructions, allocatedBytes: Number(line) })
    }
    child.stdin.write('\n')
  }
  const [code, signal] = await closed
  if (code !== 0) throw new ChildFailed(`a member ended with ${signal ?? `exit code ${code}`}`)
  return costs
}
