/** One measured process. The first member makes the calls, and the others only replicate them. */
import { readSync, writeSync } from 'node:fs'
import { createServer } from 'node:http'
import { GCProfiler, getHeapStatistics } from 'node:v8'
import type * as Synod from '../../library/src/index.ts'
import { scriptArgument } from '../harness/children.ts'
import type { MemberSettings } from '../harness/members.ts'
import { follow, installLockstep, Lockstep, type Pipes } from './lockstep.ts'
import { installVirtualClock } from './virtual-clock.ts'
import {
  costWorkloads,
  programOf,
  tableRows,
  type Workload,
  type WorkloadName,
  warmUps,
} from './workloads.ts'

export interface CostSettings {
  /** The URL of the entry module of `synod`. */
  readonly library: string
  readonly member: MemberSettings
  /** `load` only imports the library, which fills the compile cache. `fill` also stores the table. */
  readonly task:
    | { readonly type: 'load' | 'fill' }
    | {
        readonly type: 'call'
        readonly workloads: readonly WorkloadName[]
        readonly others: readonly Pipes[]
      }
    | { readonly type: 'follow'; readonly pipes: Pipes }
}

const { library, member, task } = scriptArgument<CostSettings>()
installVirtualClock(Date.UTC(2027, 0, 1, task.type === 'fill' ? 0 : 1))
installLockstep()

let counting: { readonly profiler: GCProfiler; readonly usedBytes: number } | undefined

const usedBytes = (): number => getHeapStatistics().used_heap_size

/** Starts or ends a count. The line that it prints makes the parent tell valgrind, and then answer. */
function mark(): void {
  const tell = (line: string | number): number => writeSync(1, `${line}\n`) + readSync(0, new Uint8Array(1))
  if (counting === undefined) {
    counting = { profiler: new GCProfiler(), usedBytes: usedBytes() }
    counting.profiler.start()
    tell('start')
    return
  }
  let allocatedBytes = usedBytes() - counting.usedBytes
  for (const { beforeGC, afterGC } of counting.profiler.stop().statistics)
    allocatedBytes += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize
  counting = undefined
  tell(allocatedBytes)
}

async function repeat(lockstep: Lockstep, workload: Workload, call: () => unknown): Promise<void> {
  const { operations, callers, size = 1, durationUs } = workload
  for (let done = 0; done < operations; done += callers * size) {
    const calls = []
    while (calls.length < callers) calls.push(call())
    await lockstep.settle(Promise.all(calls))
    await lockstep.pass((callers * size * durationUs) / 1_000)
  }
  // The checkpoint of these writes is part of their cost.
  if (workload !== costWorkloads.idle) await lockstep.pass(4_000)
}

const synod = (await import(library)) as typeof Synod
const { definitions, callsOf } = programOf(synod)
if (task.type === 'load') process.exit()
const { port, ...options } = member
const server = createServer().listen(port, '127.0.0.1').unref()
const joined = synod.join({ ...options, ...definitions, server })

async function main(): Promise<void> {
  if (task.type === 'follow') return follow(task.pipes, mark)
  const lockstep = new Lockstep(task.type === 'call' ? task.others : [])
  const app = await lockstep.settle(joined)
  await lockstep.settle(app.ready)
  if (task.type !== 'call') {
    await repeat(lockstep, { ...costWorkloads.load, operations: tableRows }, callsOf(app, 0).load)
    return lockstep.settle(app.leave())
  }
  // The members have then placed the leaders, and finished the work of their start.
  await lockstep.pass(30_000)
  const calls = callsOf(app, tableRows)
  for (const name of task.workloads) {
    for (let round = 0; round <= warmUps; round++) {
      // Otherwise earlier garbage would cause a full collection during the count. It discards some optimized code.
      if (round === 0) globalThis.gc?.()
      if (round === warmUps) markAll(lockstep)
      await repeat(lockstep, costWorkloads[name], calls[name])
    }
    markAll(lockstep)
  }
}

function markAll(lockstep: Lockstep): void {
  lockstep.markOthers()
  mark()
}

// A top-level await would count as unfinished when the event loop first ends.
main().then(() => process.exit())
