/**
 * Measures transactions that want the same keys: retries that wait for their turn (decision 0011), beside retries after
 * random pauses. And calls of three processes of an application for the same seat.
 */
import { join } from 'node:path'
import { removeFolder } from '../cluster/src/launcher/temp-resources.ts'
import type { BenchReport } from './figures/figure.ts'
import { percentile } from './figures/value.ts'
import { keepScript, runScript } from './harness/children.ts'
import { scratchFolder } from './harness/cleanup.ts'
import type { BenchOptions } from './harness/options.ts'
import { freePorts } from './harness/ports.ts'
import { startSynod } from './harness/synod-cluster.ts'
import type { ContendedLoad, ContendedResult } from './loads/contended-load.ts'
import type { Calls, ContendedMember } from './loads/contended-member.ts'

const clients = 32
const keys = 6
const warmUpSeconds = 2
const seats = 20
const goalMs = 200

export async function benchContended({ seconds, progress }: BenchOptions): Promise<BenchReport> {
  progress('contended: transactions')
  const { turns, pauses } = await measureTransactions(seconds)
  progress('contended: calls for one seat')
  const calls = await measureCalls()
  return {
    bench: 'contended',
    title: `transactions of ${clients} clients, each on two of ${keys} keys, three nodes`,
    figures: [
      { what: 'committed', ours: turns, peer: { name: 'random pauses instead of turns', ...pauses } },
    ],
    values: [{ what: '30 calls for one seat, from three processes', ours: calls, unit: 'ms', goal: goalMs }],
    notes: [`gave up after 10 s: ${share(turns)}; with random pauses: ${share(pauses)}`],
  }
}

function share({ gaveUp, done }: ContendedResult): string {
  return `${((100 * gaveUp) / Math.max(1, gaveUp + done)).toFixed(1)} %`
}

async function measureTransactions(seconds: number) {
  const cluster = await startSynod()
  try {
    const urls = cluster.nodes.map(node => node.url)
    const measure = (retry: ContendedLoad['retry'], forSeconds = seconds) => {
      const load: ContendedLoad = { urls, clients, keys, seconds: forSeconds, retry }
      return runScript<ContendedResult>('./loads/contended-load.ts', load, (forSeconds + 60) * 1_000)
    }
    await measure('turns', warmUpSeconds)
    return { turns: await measure('turns'), pauses: await measure('pauses') }
  } finally {
    await cluster.stop()
  }
}

/** The median over some seats. */
async function measureCalls(): Promise<number> {
  const folder = scratchFolder('contended')
  const first = await freePorts(3)
  const names = ['a', 'b', 'c']
  const members = Object.fromEntries(names.map((name, at) => [name, `127.0.0.1:${first + at}`]))
  const processes = names.map(() => keepScript<readonly string[]>('./loads/contended-member.ts'))
  const ask = (messageOf: (name: string, at: number) => ContendedMember | Calls) =>
    Promise.all(processes.map((process, at) => process.ask(messageOf(names[at] ?? '', at), 60_000)))
  try {
    const secret = 'of the contended bench'
    await ask((name, at) => ({ name, members, secret, port: first + at, data: join(folder, name) }))
    const times: number[] = []
    for (let seat = 0; seat < seats; seat++) {
      const began = performance.now()
      const buyers = Array.from({ length: 10 }, (_, at) => at)
      const owners = await ask(name => ({ seat: `hall/${seat}`, buyers: buyers.map(at => `${name}${at}`) }))
      times.push(performance.now() - began)
      if (new Set(owners.flat()).size !== 1) throw new Error(`seat ${seat} has several owners: ${owners}`)
    }
    return percentile(times, 0.5)
  } finally {
    for (const process of processes) await process.stop()
    removeFolder(folder)
  }
}
