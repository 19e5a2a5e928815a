/** How a slow disk or event loop affects leadership (PX61 to PX63). */
import {
  type DelayCause,
  type Delays,
  type NodeId,
  type Outbox,
  slowerBy,
  slowFactor,
} from '@synod/runtime/protocol'
import type { LogTuning } from './log-tuning.ts'

/** A member that is up to date, and the recent delays that it has reported. */
export interface Candidate {
  readonly node: NodeId
  readonly delays: Delays | undefined
}

/** For how long a leader must be slower than a candidate. If all disks stall together, the reports arrive meanwhile. */
const confirmMs = 1_000

/** Call it at each tick of a leader. `slowTicks` counts for how long a successor has been available. */
export function successorOfSlowLeader(
  leader: { slowTicks: number },
  candidates: readonly Candidate[],
  preferred: NodeId,
  { heartbeatMs, handOverMs }: Pick<LogTuning, 'heartbeatMs' | 'handOverMs'>,
  out: Pick<Outbox, 'delays'>,
): { readonly node: NodeId; readonly cause: DelayCause } | undefined {
  const faster = candidates.flatMap(({ node, delays }) => {
    const cause = slowerBy(out.delays?.current, delays)
    if (cause === undefined) return []
    // Otherwise a stalled disk would keep the leadership for as long as the other members have slow event loops.
    const outweighsLoop =
      cause === 'disk' && (out.delays?.current.diskMs ?? 0) > slowFactor * (delays?.loopMs ?? 0)
    return outweighsLoop || !isSlowerThanLeader(delays, out) ? [{ node, cause }] : []
  })
  const successor = faster.find(({ node }) => node === preferred) ?? faster[0]
  leader.slowTicks = successor === undefined ? 0 : leader.slowTicks + 1
  if (leader.slowTicks * heartbeatMs < confirmMs) return undefined
  // If the transfer fails, the next one waits.
  leader.slowTicks = -Math.ceil(handOverMs / heartbeatMs)
  return successor
}

export function isSlowerThanLeader(delays: Delays | undefined, out: Pick<Outbox, 'delays'>): boolean {
  return slowerBy(delays, out.delays?.current) !== undefined
}

/** [PX63] An election takes two commits in sequence, and each may first wait for a running one. */
export function electionDiskMs(out: Pick<Outbox, 'delays'>): number {
  return 4 * (out.delays?.recent.diskMs ?? 0)
}
