/** The processes and the interleaved rounds of the live benchmark. */
import { mkdirSync } from 'node:fs'
import { resolve } from 'node:path'
import { treeCpuSeconds } from '../figures/cpu.ts'
import type { Measured } from '../figures/figure.ts'
import { type MemberOptions, withMembersOf } from '../harness/members.ts'
import { type Methods, Processes } from '../harness/processes.ts'
import type { Member } from './member.ts'
import type { Receivers } from './receivers.ts'

/** The interval of the heartbeats, so that each round includes one per connection. */
export const roundSeconds = 2

export interface Setup {
  /** The first one serves the sockets and writes. */
  readonly members: Processes<Member>
  readonly receivers: Processes<Receivers>
  readonly url: string
  /** Starts another process, which stops before the members do. */
  start<Api extends Methods<Api>>(script: string, settings?: unknown): Promise<Processes<Api>>
}

export function withSetup<Result>(
  options: MemberOptions,
  use: (setup: Setup) => Promise<Result>,
): Promise<Result> {
  return withMembersOf<Member, Result>('./live/member.ts', options, async members => {
    const started: { stop(): Promise<void> }[] = []
    const start = async <Api extends Methods<Api>>(
      script: string,
      settings: unknown = null,
    ): Promise<Processes<Api>> => {
      const child = new Processes<Api>(`./live/${script}`, [], 1)
      started.push(child)
      await child.start(() => settings)
      return child
    }
    try {
      const receivers = await start<Receivers>('receivers.ts')
      return await use({ members, receivers, url: await members.call(0, 'listen'), start })
    } finally {
      for (const child of started.toReversed()) await child.stop()
    }
  })
}

export interface Round {
  readonly done: number
  readonly seconds: number
  readonly serverCpuSeconds: number
  readonly loadCpuSeconds: number
}

export type Side = () => Promise<Round>

/** `work` resolves to the number of operations. */
export async function timed(
  servers: readonly number[],
  receivers: readonly number[],
  work: () => Promise<number>,
): Promise<Round> {
  const [serverCpu, loadCpu, startMs] = [
    treeCpuSeconds(servers),
    treeCpuSeconds(receivers),
    performance.now(),
  ]
  return {
    done: await work(),
    seconds: (performance.now() - startMs) / 1_000,
    serverCpuSeconds: treeCpuSeconds(servers) - serverCpu,
    loadCpuSeconds: treeCpuSeconds(receivers) - loadCpu,
  }
}

/** Each side runs for `seconds` in total. The order alternates. `range` has the extreme ratios of single rounds. */
export async function compare(
  ours: Side,
  peer: Side,
  seconds: number,
): Promise<{ ours: Measured; peer: Measured; range: string }> {
  const pairs: Record<'ours' | 'peer', Round>[] = []
  while (pairs.length * roundSeconds < seconds)
    pairs.push(
      pairs.length % 2 === 0
        ? { peer: await peer(), ours: await ours() }
        : { ours: await ours(), peer: await peer() },
    )
  const ratios = pairs.map(pair => totalOf([pair.ours]).rate / totalOf([pair.peer]).rate)
  return {
    ours: totalOf(pairs.map(pair => pair.ours)),
    peer: totalOf(pairs.map(pair => pair.peer)),
    range: `${Math.min(...ratios).toFixed(2)}–${Math.max(...ratios).toFixed(2)}`,
  }
}

function totalOf(rounds: readonly Round[]): Measured {
  const sum = (field: keyof Round): number => rounds.reduce((all, round) => all + round[field], 0)
  return {
    rate: sum('done') / sum('seconds'),
    serverCpuUs: (1e6 * sum('serverCpuSeconds')) / sum('done') || undefined,
    loadCpuUs: (1e6 * sum('loadCpuSeconds')) / sum('done'),
  }
}

export async function profileRounds(
  members: Processes<Member>,
  folder: string | undefined,
  name: string,
  side: Side,
): Promise<void> {
  if (folder === undefined) return
  mkdirSync(folder, { recursive: true })
  // The first round may have to open its sockets.
  await side()
  await members.call(0, 'startProfile')
  await side()
  await side()
  await members.call(0, 'saveProfile', resolve(folder, `live-${name}.cpuprofile`))
}
