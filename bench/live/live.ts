/** `pnpm bench live`: the delivery rate of live queries, their cost for other writes, and their memory. */
import { setTimeout as sleep } from 'node:timers/promises'
import { treeCpuSeconds } from '../figures/cpu.ts'
import { type BenchReport, count, type Figure } from '../figures/figure.ts'
import type { Value } from '../figures/value.ts'
import type { BenchOptions } from '../harness/options.ts'
import { freePorts } from '../harness/ports.ts'
import { waitFor } from '../harness/wait.ts'
import type { Publisher } from './broadcast.ts'
import type { Receivers } from './receivers.ts'
import { compare, profileRounds, type Round, roundSeconds, type Side, timed, withSetup } from './rounds.ts'
import { callers, watchedLots } from './workload.ts'

type Options = BenchOptions & { readonly warmUp: number }
type Part = Partial<BenchReport>

const parts = { fanout: benchFanout, unrelated: benchUnrelated, connections: benchConnections }
export const liveParts: readonly string[] = Object.keys(parts)
export const liveDefaults = { seconds: 12, warmUp: 6 } as const

export async function benchLive(options: BenchOptions): Promise<BenchReport> {
  const results: Part[] = []
  for (const [name, measure] of Object.entries(parts)) {
    if (options.parts?.includes(name) === false) continue
    options.progress(`live: ${name}`)
    results.push(await measure({ ...liveDefaults, ...options }))
  }
  return {
    bench: 'live',
    title: `live queries on one of 3 library processes, with ${callers} callers that write`,
    figures: results.flatMap(one => one.figures ?? []),
    values: results.flatMap(one => one.values ?? []),
    notes: results.flatMap(one => one.notes ?? []),
  }
}

function benchFanout({ seconds, warmUp, profile }: Options): Promise<Part> {
  const connections = 2_000
  return withSetup({}, async ({ members, receivers, url, start }) => {
    const plain = await start<Publisher>('broadcast.ts', await freePorts(1))
    const plainReceivers = await start<Receivers>('receivers.ts')
    // Deliveries slow down the writes, so the rounds alone would not warm up the commit path.
    await members.call(0, 'publish', warmUp)
    await receivers.call(0, 'open', { url, connections })
    await plainReceivers.call(0, 'open', { url: await plain.call(0, 'listen'), connections })
    const synod: Side = () =>
      timed(members.pids, receivers.pids, async () =>
        receivers.call(0, 'reach', await members.call(0, 'publish', roundSeconds)),
      )
    const broadcast: Side = () =>
      timed(plain.pids, plainReceivers.pids, async () =>
        plainReceivers.call(0, 'reach', await plain.call(0, 'publish', roundSeconds)),
      )
    await compare(synod, broadcast, warmUp)
    const { ours, peer, range } = await compare(synod, broadcast, seconds)
    await profileRounds(members, profile, 'fanout', synod)
    const what = `deliveries to ${count(connections)} sockets`
    return {
      figures: [{ what, ours, peer: { name: 'ws broadcast', ...peer }, floor: { ratio: 0.7 } }],
      notes: [`${what}, range of the rounds: ${range}`],
    }
  })
}

/** Both sides use one cluster, because the heartbeats of a second one would slow down the baseline too. */
function benchUnrelated({ seconds, warmUp, profile }: Options): Promise<Part> {
  return withSetup({}, async ({ members, receivers, url }) => {
    const figures: Figure[] = []
    const notes: string[] = []
    let open = 0
    const round = async (connections: number): Promise<Round> => {
      if (connections !== open) {
        await receivers.call(0, 'close')
        await waitFor(
          'the end of all queries',
          60_000,
          async () => (await members.call(0, 'usage')).queries === 0 || undefined,
        )
        if (connections > 0)
          await receivers.call(0, 'open', { url, connections, queries: watchedLots / connections })
        open = connections
        // Collecting the garbage of this change is not part of a round.
        await members.call(0, 'writeUnrelated', 1)
      }
      return timed(members.pids, receivers.pids, () => members.call(0, 'writeUnrelated', roundSeconds))
    }
    await members.call(0, 'writeWatched')
    await members.call(0, 'writeUnrelated', 2 * warmUp)
    for (const connections of [100, watchedLots]) {
      const subscribed: Side = () => round(connections)
      const { ours, peer, range } = await compare(subscribed, () => round(0), seconds)
      await profileRounds(members, profile, `unrelated-${connections}`, subscribed)
      if ((await receivers.call(0, 'reach', 1)) > 0)
        throw new Error('an unrelated write has changed a result')
      const what = `writes, ${count(watchedLots)} subscriptions on ${count(connections)} connections`
      figures.push({ what, ours, peer: { name: 'no subscriptions', ...peer }, floor: { ratio: 0.9 } })
      notes.push(`${what}, range of the rounds: ${range}`)
    }
    return { figures, notes }
  })
}

function benchConnections({ seconds }: Options): Promise<Part> {
  const heapMb = 256
  const idleSeconds = roundSeconds * Math.ceil(seconds / 2 / roundSeconds)
  return withSetup({ heapMb }, async ({ members, receivers, url }) => {
    const server = members.pids.slice(0, 1)
    const sample = async (): Promise<Record<'heap' | 'rss' | 'cpu', number>> => {
      const { heapUsed, rss } = await members.call(0, 'memory')
      await sleep(1_000)
      const cpuBefore = treeCpuSeconds(server)
      await sleep(idleSeconds * 1_000)
      return {
        heap: heapUsed / 1e6,
        rss: rss / 1e6,
        cpu: (1_000 * (treeCpuSeconds(server) - cpuBefore)) / idleSeconds,
      }
    }
    await members.call(0, 'writeWatched')
    const before = await sample()
    await receivers.call(0, 'open', { url, connections: watchedLots, queries: 1 })
    const after = await sample()
    const { bytes } = await members.call(0, 'usage')
    await members.call(0, 'writeWatched')
    const updates = await receivers.call(0, 'reach', 2)
    const { connections } = await members.call(0, 'usage')
    const value = (what: string, field: keyof typeof after, unit: Value['unit']): Value => ({
      what: `${count(watchedLots)} connections, ${what}`,
      ours: after[field],
      unit,
      peer: { name: 'no connections', value: before[field] },
    })
    const growth = { name: 'growth of the heap', value: after.heap - before.heap }
    return {
      values: [
        { ...value('live heap', 'heap', 'MB'), goal: heapMb },
        value('RSS', 'rss', 'MB'),
        value('idle CPU time per second', 'cpu', 'ms'),
        { what: 'synod_live_bytes', ours: bytes / 1e6, unit: 'MB', peer: growth },
      ],
      notes: [
        `with a ${heapMb} MB heap, ${count(connections)} connections stayed open, and ${count(updates)} received an update`,
      ],
    }
  })
}
