/** Asks the directory for the shard map that counts now, and changes it. */

import { setTimeout as sleep } from 'node:timers/promises'
import {
  type Change,
  type Changed,
  type DirectoryMessage,
  directoryGroup,
  type GroupConfig,
  type MapAnswer,
  type NotLeader,
  replicaAddress,
  replicaData,
  replicaType,
  type ShardMap,
} from '@synod/actors'
import type { RunningNode } from '@synod/runtime/host'
import { actorId, type NodeId } from '@synod/runtime/protocol'
import type { GatewayNode } from '../gateway/node.ts'
import { HttpProblem, unavailable } from '../gateway/problem.ts'

const askMs = 3000
/** For a whole request of an operator. Below the 15 s that the CLI waits for a response. */
const requestTimeoutMs = 13_000

/** [ME11] The deadline, by `performance.now()`, of a request that starts now. */
export const requestDeadline = (): number => performance.now() + requestTimeoutMs

/** Whether this node leads the directory, which only one node believes most of the time. */
export function leadsDirectory({ kernel }: Pick<RunningNode, 'kernel'>): boolean {
  const state = kernel?.state(actorId(replicaType, directoryGroup))
  return state !== undefined && replicaData(state).leads
}

export type Asking = Pick<GatewayNode, 'ask'>

/** Shortens each request so that it ends by the deadline, and sends none after it. */
export function withDeadline(node: Asking, deadlineMs: number): Asking {
  return {
    async ask(to, message, timeoutMs) {
      const leftMs = Math.floor(deadlineMs - performance.now())
      return leftMs > 0 ? node.ask(to, message, Math.min(timeoutMs, leftMs)) : { outcome: 'timeout' }
    },
  }
}

/** From the directory's leader, or the one that is known here if no leader answers. */
export async function currentMap(node: Asking, known: ShardMap) {
  const answer = await askDirectory<MapAnswer>(node, known, { type: 'getMap' })
  return answer === undefined
    ? { source: 'configuration', map: known }
    : { source: 'directory', map: answer.map }
}

/** Undefined if no leader answers. It may still have taken the request. */
export async function askDirectory<Result extends { readonly type: string }>(
  node: Asking,
  known: ShardMap,
  message: DirectoryMessage,
): Promise<Result | undefined> {
  const config = known.groups[directoryGroup]
  return config && askLeader(node, config, message)
}

/** Undefined if no leader answers. */
export async function askLeader<Result extends { readonly type: string }>(
  node: Asking,
  { group, members }: GroupConfig,
  message: unknown,
): Promise<Result | undefined> {
  let next: NodeId | undefined = members[0]
  for (let tries = 0; tries < 2 * members.length && next !== undefined; tries++) {
    const answer = await node.ask(replicaAddress(next, group), message, askMs)
    const result = answer.outcome === 'answered' ? (answer.result as Result | NotLeader) : undefined
    if (result !== undefined && result.type !== 'notLeader') return result as Result
    const leader = (result as NotLeader | undefined)?.leader
    next = members.find(member => member === leader) ?? members[(members.indexOf(next) + 1) % members.length]
  }
  return undefined
}

const maxTries = 5
const confirmTimeoutMs = 8_000
const pollMs = 50

/**
 * Changes the map as `change` says, which gets the present one, and returns undefined once nothing is left to change.
 * Another change may come first, so it may be called again. Throws `HttpProblem`: 503 if nothing was sent, and 504 if a
 * change was sent but not confirmed (ME11).
 */
export async function changeMap(
  node: Asking,
  known: ShardMap,
  change: (map: ShardMap) => Omit<Change, 'type' | 'epoch'> | undefined,
  deadlineMs = requestDeadline(),
): Promise<ShardMap> {
  const first = await currentMap(withDeadline(node, deadlineMs), known)
  if (first.source !== 'directory') throw unavailable('the directory currently has no leader')
  let { map } = first
  const confirmByMs = Math.min(deadlineMs, performance.now() + confirmTimeoutMs)
  const bounded = withDeadline(node, confirmByMs)
  for (let tries = 0; ; tries++) {
    const asked = change(map)
    if (asked === undefined) return map
    if (tries === maxTries) throw outcomeUnknown('the shard map was changed concurrently')
    await askDirectory<Changed>(bounded, map, { type: 'change', epoch: map.epoch, ...asked })
    map = await mapAfterChange(bounded, map, confirmByMs)
  }
}

async function mapAfterChange(node: Asking, known: ShardMap, deadlineMs: number): Promise<ShardMap> {
  for (;;) {
    const { source, map } = await currentMap(node, known)
    if (source === 'directory') return map
    if (performance.now() >= deadlineMs) throw outcomeUnknown('the directory lost its leader')
    // The wait must not keep a stopped node's process alive.
    await sleep(pollMs, undefined, { ref: false })
  }
}

/** The error for a change that was sent but not confirmed. */
export function outcomeUnknown(cause: string): HttpProblem {
  const detail = `${cause}; the change may have taken effect, so check \`synod status\` before you repeat it`
  return new HttpProblem(detail, 504, 'outcome-unknown')
}
