/**
 * The cost of the OpenTelemetry hooks without an SDK, in CPU time of the calling process. It is smaller than the noise
 * between two runs of a load, so the hooks are timed separately, and compared with whole calls.
 */

import { actor, join } from '../cluster/src/app/index.ts'
import { callerOf } from '../cluster/src/app/model/environment.ts'
import { connect } from '../cluster/src/client/index.ts'
import { callerTrace, detached, inSpan, isTracing } from '../cluster/src/client/tracing.ts'
import type { BenchReport } from './figures/figure.ts'
import { percentile, type Value } from './figures/value.ts'
import { scratchFolder } from './harness/cleanup.ts'
import type { BenchOptions } from './harness/options.ts'
import { startSynod } from './harness/synod-cluster.ts'

const callers = 256
const maxShare = 0.02
const hookRuns = 500_000
const Counter = actor({ type: 'counters', state: () => ({ count: 0 }), on: { add: state => ++state.count } })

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

export async function benchTracing({ seconds, progress }: BenchOptions): Promise<BenchReport> {
  progress('tracing: actor calls')
  const app = await join({ actors: [Counter], data: scratchFolder('tracing') })
  const library = await compare('actor call', seconds, libraryHooks, key =>
    app.get(Counter, key).add(),
  ).finally(() => app.leave())
  progress('tracing: puts')
  const cluster = await startSynod({ config: { nodes: 1 } })
  const db = connect(cluster.nodes.map(({ url }) => url))
  try {
    const client = await compare('client put', seconds, clientHooks, key => db.put('kv', key, 1))
    const notes = [`one node, ${callers} callers; the goal is ${100 * maxShare}% of the call`]
    return {
      bench: 'tracing',
      title: 'CPU time of the OpenTelemetry hooks without an SDK',
      figures: [],
      values: [library, client],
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
  return { what, ours: percentile(hooksNs, 0.5), unit: 'ns', peer, goal: Math.floor(maxShare * callNs) }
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
