/**
 * `pnpm bench failover`: repeatedly kills or freezes the leader of a group, and measures how long writes stop.
 */
import { startSynodTarget } from './failover-synod.ts'
import type { BenchReport } from './figures/figure.ts'
import { percentile, type Value } from './figures/value.ts'
import type { BenchOptions } from './harness/options.ts'
import { type Fault, type Kills, type KillTarget, killLeaders } from './kills.ts'
import { etcdFile, etcdVersion, isEtcdHere } from './peers/etcd.ts'
import { startEtcdTarget } from './peers/etcd-failover.ts'

const defaultKills = 50
/** etcd's elections take seconds, so fewer kills must do. */
const peerKills = 7
const goalMs = 1_000

export async function benchFailover(options: BenchOptions): Promise<BenchReport> {
  const kills = options.kills ?? defaultKills
  const values: Value[] = []
  const notes: string[] = []
  for (const fault of ['killed', 'frozen'] as const) {
    const ours = await underFault(await startSynodTarget(), fault, kills, options)
    const peer = isEtcdHere()
      ? {
          name: `etcd ${await etcdVersion()}, its defaults`,
          kills: await underFault(await startEtcdTarget(), fault, Math.min(kills, peerKills), options),
        }
      : undefined
    values.push(...failoverValues(ours, peer).map(value => ({ ...value, what: `${fault}, ${value.what}` })))
    notes.push(`Synod, ${fault}: ${describe(ours)}`)
    if (peer !== undefined) notes.push(`etcd, ${fault}: ${describe(peer.kills)}`)
  }
  if (!isEtcdHere()) notes.push(`etcd was not measured: install ${etcdFile} with apt-get install etcd-server`)
  const title =
    'from SIGKILL or SIGSTOP of the leader to the next acknowledged put; 3 nodes, a put every 10 ms'
  return { bench: 'failover', title, figures: [], values, notes }
}

async function underFault(
  target: KillTarget,
  fault: Fault,
  kills: number,
  { progress }: BenchOptions,
): Promise<Kills> {
  try {
    return await killLeaders(target, fault, kills, progress)
  } finally {
    await target.stop()
  }
}

export function failoverValues(
  ours: Kills,
  peer?: { readonly name: string; readonly kills: Kills },
): Value[] {
  const line = (what: string, share: number, goal?: number): Value => ({
    what,
    ours: percentile(ours.ms, share),
    unit: 'ms',
    ...(peer && { peer: { name: peer.name, value: percentile(peer.kills.ms, share) } }),
    ...(goal !== undefined && { goal }),
  })
  return [line('median', 0.5), line('p99', 0.99, goalMs), line('worst', 1)]
}

function describe({ ms, done, failed, firstFailure }: Kills): string {
  const why = firstFailure === undefined ? '' : ` (the first: ${firstFailure})`
  return `${ms.length} leaders, ${done} puts acknowledged, ${failed} not${why}`
}
