/**
 * `pnpm bench change`: how long requests wait while a node restarts as in an upgrade, while a backup is written, while groups
 * change their members, and while nothing happens, in turns. Requests do not wait for earlier ones, so a standstill delays many of them.
 */

import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { orderAny } from '../cli/src/admin-client/ask-nodes.ts'
import { findCluster } from '../cli/src/admin-client/find-cluster.ts'
import { followPlan } from '../cli/src/admin-client/follow-plan.ts'
import { joinNode } from '../cli/src/admin-client/join-node.ts'
import { restartNode } from '../cli/src/admin-client/rolling-restart.ts'
import { clusterProgram } from '../cli/src/cli-program.ts'
import { connectAsOwner } from '../test/as-owner.fixture.ts'
import { type BenchReport, count } from './figures/figure.ts'
import { Latencies } from './figures/latencies.ts'
import type { Value } from './figures/value.ts'
import { run } from './harness/children.ts'
import { fillShop } from './harness/fill-shop.ts'
import type { BenchOptions } from './harness/options.ts'
import { Probes } from './harness/probes.ts'
import { startSynod } from './harness/synod-cluster.ts'

const defaultRows = 100_000
const everyMs = 10
const warmUpMs = 10_000
/** A client gives up after this time. */
const patienceMs = 30_000

/** All turns in which the same happened. */
class Turns {
  readonly during: string
  readonly goal: Pick<Value, 'goal'>
  readonly waits = { put: new Latencies(), checkout: new Latencies() }
  seconds = 0

  constructor(during: string, goal: Pick<Value, 'goal'> = {}) {
    this.during = during
    this.goal = goal
  }
}

export async function benchChange({
  rows = defaultRows,
  progress,
  seconds,
}: BenchOptions): Promise<BenchReport> {
  const cluster = await startSynod()
  const { data, nodes } = cluster
  const urls = nodes.map(node => node.url)
  const client = connectAsOwner(urls)
  const calm = new Turns('calm')
  const restart = new Turns('restart', { goal: 250 })
  const backup = new Turns('backup')
  const members = new Turns('change of members')
  let now = new Turns('warm-up')
  const probes: Probes[] = []
  const probe = (of: keyof Turns['waits'], request: (number: number) => Promise<unknown>) => {
    const timed = async (number: number) => {
      const latencies = now.waits[of]
      const began = performance.now()
      await request(number)
      latencies.add(performance.now() - began)
    }
    probes.push(new Probes(timed, everyMs))
  }
  const turn = async (turns: Turns, act: () => Promise<unknown>) => {
    const began = performance.now()
    now = turns
    await act()
    turns.seconds += (performance.now() - began) / 1_000
  }
  try {
    progress('change: prepares the shop')
    await fillShop(urls[0] ?? '', rows)
    probe('put', number => client.put('kv', `key-${number % 1_000}`, number))
    probe('checkout', number => checkout(urls, number % rows))
    await pause(warmUpMs)
    const found = await findCluster({ data })
    progress('change: a fourth node joins')
    const { id: guest } = await joinNode({ ...found, launcher: found.launcher ?? '' })
    const move = async (leaves: boolean) => {
      await orderAny(found, '/nodes', { node: guest, leaves })
      await followPlan(found, () => undefined)
    }
    await move(true)
    for (const { id } of nodes) {
      progress(`change: restarts ${id}`)
      await turn(calm, () => pause(seconds * 1_000))
      await turn(restart, () => restartNode(found, data, id))
      await turn(backup, () => writeBackup(data))
      progress(`change: ${guest} takes its part of the groups, and gives it back`)
      await turn(members, async () => {
        await move(false)
        await move(true)
      })
    }
  } finally {
    await Promise.all(probes.map(one => one.stop()))
    client.close()
    await cluster.stop()
  }
  return reportOf(rows, [calm, restart, backup, members], probes)
}

/** Ends when the order is paid. Like any HTTP client, it asks the next node if one refuses or is away. */
async function checkout(urls: readonly string[], order: number): Promise<void> {
  const deadline = performance.now() + patienceMs
  let problem = ''
  for (let at = order; performance.now() < deadline; at++) {
    try {
      const url = `${urls[at % urls.length]}/orders/checkout/${order}`
      const answer = await fetch(url, { method: 'POST', signal: AbortSignal.timeout(patienceMs) })
      problem = await answer.text()
      if (answer.ok) return
    } catch (error) {
      problem = String(error)
    }
  }
  throw new Error(problem)
}

/** As an operator does it, in a process of its own. */
function writeBackup(data: string): Promise<string> {
  const args = [clusterProgram, 'backup', join(data, 'bench.synod'), '--data', data]
  return run(process.execPath, args, { timeoutMs: 120_000 })
}

function reportOf(rows: number, turns: readonly Turns[], probes: readonly Probes[]): BenchReport {
  const lines = turns.flatMap(({ during, goal, seconds, waits }) =>
    Object.entries(waits).map(([of, latencies]) => ({ what: `${of}, ${during}`, latencies, seconds, goal })),
  )
  return {
    bench: 'change',
    title: `a put and a checkout every ${everyMs} ms, 3 nodes, ${count(3 * rows)} rows`,
    figures: lines.map(({ what, latencies, seconds }) => ({ what, ours: latencies.measured(seconds) })),
    values: lines.map(({ what, latencies, goal }) => ({
      what: `${what}: longest`,
      ours: latencies.longestMs(),
      unit: 'ms',
      ...goal,
    })),
    notes: probes.flatMap(({ counts: { failed, firstFailure } }) =>
      failed === 0 ? [] : [`${failed} requests failed, the first with: ${firstFailure}`],
    ),
  }
}
