/**
 * Nodes that are slow, or behind the others. A stalled commit needs no comparison, because all disks can stall
 * together.
 */

import { type Delay, healthRules, longDelays, slowFactor } from '@synod/cluster/node/status/health-rules.ts'
import type { NodeStatusReport } from '@synod/cluster/node/status/node-status.ts'
import { compactDuration, counted, listed } from '@synod/cluster/text/format.ts'
import type { DelayCause } from '@synod/runtime/protocol'
import { delaysOf } from '../figures.ts'
import { inPlace } from '../majority.ts'
import type { HealthInput, NodeView } from '../overview.ts'

const lastingMs = 2_000

interface Slow {
  readonly headline: string
  readonly reason: string
  readonly remedy?: string
  readonly sinceMs: number
}

const measurements: Readonly<Record<Delay, { readonly cause: DelayCause; readonly subject: string }>> = {
  commitAgeMs: { cause: 'disk', subject: 'Its current commit has been running for' },
  diskMs: { cause: 'disk', subject: 'Its commits take' },
  loopMs: { cause: 'event loop', subject: 'Its event loop was recently blocked for' },
  waitMs: { cause: 'event loop', subject: 'Its queueing delay is' },
}

const remedies: Readonly<Record<DelayCause, string>> = {
  disk: 'Check whether the disk is shared or failing.',
  'event loop': 'Check the CPU load of its host, and look for application code that blocks the event loop.',
}

/** Undefined unless the node is slow. `others`: the other nodes that respond. */
export function slownessOf(
  now: NodeStatusReport,
  others: readonly NodeStatusReport[],
  atMs: number,
): Pick<NodeView, 'slowSinceMs' | 'slowCause' | 'slowReason'> | undefined {
  if (now.slowForMs === undefined) return undefined
  const own = delaysOf(now)
  for (const delay of longDelays(own)) {
    const ms = own[delay] ?? 0
    const fastestMs = Math.min(...others.map(other => delaysOf(other)[delay] ?? 0))
    const isStalled = delay === 'commitAgeMs'
    if (!isStalled && ms < slowFactor * fastestMs) continue
    const { cause, subject } = measurements[delay]
    const comparison =
      isStalled || fastestMs === 0 ? '' : `, compared with ${compactDuration(fastestMs)} on the fastest node`
    // In an old recording, the queueing delay includes the commits.
    const isCauseKnown = cause === 'disk' || own.loopMs !== undefined
    return {
      slowSinceMs: atMs - now.slowForMs,
      ...(isCauseKnown && { slowCause: cause }),
      slowReason: `${subject} ${compactDuration(ms)}${comparison}.`,
    }
  }
  return undefined
}

/** Whether the verdict calls this node slow. */
export function isSlow({ atMs, nodes }: Pick<HealthInput, 'atMs' | 'nodes'>, node: string): boolean {
  const sinceMs = nodes[node]?.slowSinceMs
  return sinceMs !== undefined && atMs - sinceMs >= lastingMs
}

export function slowNodes(overview: HealthInput): readonly Slow[] {
  return inPlace(overview.nodes)
    .filter(([id]) => isSlow(overview, id))
    .map(([id, { slowSinceMs = overview.atMs, slowCause, slowReason = '' }]) => {
      const isReplaced = Object.values(overview.groups).every(({ leader = id }) => leader !== id)
      return {
        headline: slowCause === undefined ? `${id} is slow.` : `${id} has a slow ${slowCause}.`,
        reason: isReplaced ? `${slowReason} Other nodes lead all groups.` : slowReason,
        ...(slowCause && { remedy: remedies[slowCause] }),
        sinceMs: slowSinceMs,
      }
    })
}

/** The first node that is slow, or else the first that lags. */
export function slowNode(overview: HealthInput): Slow | undefined {
  return slowNodes(overview)[0] ?? laggingNode(overview)
}

export function laggingNode({ atMs, nodes, groups }: HealthInput): Slow | undefined {
  for (const [id, { behindSinceMs = atMs }] of inPlace(nodes)) {
    if (atMs - behindSinceMs <= healthRules.ReplicaLagging.threshold * 1_000) continue
    const lacks = inPlace(groups).flatMap(([group, { behind }]) =>
      behind[id] === undefined ? [] : [`${counted(behind[id], 'slot')} of ${group}`],
    )
    const what = lacks.length === 0 ? 'committed log slots' : listed(lacks)
    return { headline: `${id} is lagging.`, reason: `It is missing ${what}.`, sinceMs: behindSinceMs }
  }
  return undefined
}
