/**
 * The cost of the OpenTelemetry hooks without an SDK, and of the function statistics, in CPU time of the calling process.
 * It is smaller than the noise between two runs of a load, so the hooks are timed separately, and compared with whole calls.
 */

import { callerTrace, detached, inSpan, isTracing } from '../cluster/src/client/tracing.ts'
import { CallMeter, FunctionStats } from '../library/src/data/calls/function-stats.ts'
import { callerOf } from '../library/src/data/model/environment.ts'
import { methodName } from '../library/src/data/model/function-names.ts'
import { actor, join } from '../library/src/index.ts'
import { connectAsOwner } from '../test/as-owner.fixture.ts'
import type { BenchReport } from './figures/figure.ts'
import { percentile, type Value } from './figures/value.ts'
import { scratchFolder } from './harness/cleanup.ts'
import type { BenchOptions } from './harness/options.ts'
import { startSynod } from './harness/synod-cluster.ts'

const callers = 256
const maxShare = { tracing: 0.02, counting: 0.03 }
const hookRuns = 500_000
const Counter = actor({ type: 'counters', state: () => ({ count: 0 }), on: { add: state => ++state.count } })
const Notes = actor({ type: 'notes', state: () => ({ text: '', createdAt: new Date(0) }) })
const stats = new FunctionStats({ schedule: () => () => {} }, () => {})

/** Those of a call that shares its commit with no other, which is the worst case. */
function libraryHooks(dueAt: number): unknown {
  const caller = callerOf([{ caller: callerOf([{ caller: { dueAt } }]) }])
  const span = caller.spans?.[0]
  return [
    isTracing(),
    callerTrace(span),
    inSpan(span, () => caller),
    inSpan(span, () => caller),
    detached(() => caller),
  ]
}

function clientHooks(until: number): unknown {
  return { run: () => until, isTraced: isTracing(), trace: callerTrace() }
}

/** The durations vary, so that the calls fall into several buckets of the histogram. */
function countingHooks(at: number): unknown {
  const meter = new CallMeter(stats, methodName(Notes.type, 'get'))
  meter.end(0.01 * (1 + (at % 64)))
  return meter
}

async function measureLibrary(seconds: number): Promise<Value[]> {
  const app = await join({ actors: [Counter, Notes], data: scratchFolder('tracing') })
  try {
    for (let caller = 0; caller < callers; caller++)
      await app.get(Notes, `k${caller}`).create({ text: `note ${caller}`, createdAt: new Date() })
    const add = (key: string): Promise<unknown> => app.get(Counter, key).add()
    const get = (key: string): Promise<unknown> => app.get(Notes, key).get()
    return [
      await compare('tracing: actor call', maxShare.tracing, seconds, libraryHooks, add),
      await compare('counting: actor call', maxShare.counting, seconds, countingHooks, add),
      await compare('counting: cached get', maxShare.counting, seconds, countingHooks, get),
    ]
  } finally {
    await app.leave()
  }
}

export async function benchTracing({ seconds, progress }: BenchOptions): Promise<BenchReport> {
  progress('tracing: actor calls')
  const library = await measureLibrary(seconds)
  progress('tracing: puts')
  const cluster = await startSynod({ config: { nodes: 1 } })
  const db = connectAsOwner(cluster.nodes.map(({ url }) => url))
  try {
    const client = await compare('tracing: client put', maxShare.tracing, seconds, clientHooks, key =>
      db.put('kv', key, 1),
    )
    const notes = [
      `one node, ${callers} callers; the goals are ${100 * maxShare.tracing}% of the call for tracing, and ${100 * maxShare.counting}% for counting`,
    ]
    return {
      bench: 'tracing',
      title: 'CPU time of the OpenTelemetry hooks without an SDK, and of counting calls',
      figures: [],
      values: [...library, client],
      notes,
    }
  } finally {
    db.close()
    await cluster.stop()
  }
}

/** Interleaves both measurements, and compares the median of the hooks with the cheapest round of calls. */
async function compare(
  what: string,
  share: number,
  rounds: number,
  hooks: (at: number) => unknown,
  call: (key: string) => Promise<unknown>,
): Promise<Value> {
  const hooksNs: number[] = []
  let callNs = Number.POSITIVE_INFINITY
  for (let round = 0; round < rounds; round++) {
    callNs = Math.min(callNs, await timeCalls(call))
    hooksNs.push(timeHooks(hooks))
  }
  const peer = { name: 'the whole call', value: callNs }
  return { what, ours: percentile(hooksNs, 0.5), unit: 'ns', peer, goal: Math.floor(share * callNs) }
}

async function timeCalls(call: (key: string) => Promise<unknown>): Promise<number> {
  const [untilMs, before] = [performance.now() + 1_000, cpuNs()]
  let count = 0
  const loop = async (_: unknown, caller: number): Promise<void> => {
    for (; performance.now() < untilMs; count++) await call(`k${caller}`)
  }
  await Promise.all(Array.from({ length: callers }, loop))
  return (cpuNs() - before) / count
}

function timeHooks(hooks: (at: number) => unknown): number {
  // The results are stored, so that the compiler cannot remove the work.
  const results: unknown[] = []
  const before = cpuNs()
  for (let at = 0; at < hookRuns; at++) results[at % 16] = hooks(at)
  return (cpuNs() - before) / hookRuns
}

function cpuNs(): number {
  const { user, system } = process.cpuUsage()
  return 1_000 * (user + system)
}
