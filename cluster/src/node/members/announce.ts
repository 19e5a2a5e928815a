/** A node that is none of the first members asks to be taken in, until one of the others has done so, or `ended`. */

import type { Agent } from 'node:https'
import { setTimeout as pause } from 'node:timers/promises'
import { errorMessage } from '@synod/runtime/errors'
import type { Member, NodeConfig } from '../../config/config.ts'
import { urlOfMember } from '../../config/endpoint.ts'
import { adminToken } from '../http/auth/access.ts'
import { requestPeer } from '../http/peer-request.ts'
import type { Log } from '../logging/log.ts'

const againMs = 500
const answerWithinMs = 15_000
/** The others may elect a leader, or complete their bootstrap, and then take it in. */
const reportAfterMs = { refused: 5_000, unanswered: 30_000 }

/** What the node has learned since its start. */
export interface Membership {
  peers(): readonly Member[]
  /** Whether its map lists it, and its actors run. Then a new address needs no request (ME13). */
  isRunning(): boolean
  /** Whether the directory lists it, at its configured address. */
  isConfirmed(): boolean
}

export async function announce(
  {
    cluster,
    members,
    later = [],
    readReplica,
    secret,
    tlsAgent,
  }: NodeConfig & { readonly tlsAgent?: Agent | undefined },
  {
    id: node,
    clusterId,
    isDrill,
    ...at
  }: Member & { readonly clusterId: string | undefined; readonly isDrill?: boolean },
  log: Log,
  ended: AbortSignal,
  hopeless: (why: string) => void = () => undefined,
  membership: Membership = { peers: () => [], isRunning: () => false, isConfirmed: () => false },
): Promise<void> {
  const headers = { Authorization: `Bearer ${adminToken(secret)}`, 'Content-Type': 'application/json' }
  const body = JSON.stringify({
    node,
    at,
    readReplica,
    of: { cluster, id: clusterId, ...(isDrill && { isDrill }) },
  })
  const beganMs = performance.now()
  /** Member → its last refusal. */
  const last = new Map<string, string>()
  let isReported = false
  for (let turn = 0; !ended.aborted && !membership.isConfirmed(); turn++) {
    // All configured members may have been replaced since.
    const others = [...members, ...later, ...membership.peers()].filter(({ id }) => id !== node)
    const member = others[turn % others.length] as Member
    const signal = AbortSignal.any([ended, AbortSignal.timeout(answerWithinMs)])
    const refusal = await requestPeer(tlsAgent, `${urlOfMember(member)}/admin/nodes`, {
      method: 'POST',
      headers,
      body,
      signal,
    })
      .then(answer => refusalIn(answer, member.id))
      .catch((error: unknown): Refusal => {
        return {
          why: `${member.id} is unreachable: ${errorMessage(error)}`,
        }
      })
    if (refusal === undefined) return
    if (membership.isRunning()) {
      await pause(againMs)
      continue
    }
    const { why, isRefused = false } = refusal
    if (why !== last.get(member.id)) log(isRefused ? 'warn' : 'info', 'waiting to join the cluster', { why })
    last.set(member.id, why)
    const waitsMs = performance.now() - beganMs
    if (!isReported && waitsMs > (isRefused ? reportAfterMs.refused : reportAfterMs.unanswered)) {
      hopeless(`waiting to join the cluster: ${why}`)
      isReported = true
    }
    await pause(againMs)
  }
}

interface Refusal {
  readonly why: string
  /** Somebody has to change something. */
  readonly isRefused?: boolean
}

async function refusalIn(answer: Response, from: string): Promise<Refusal | undefined> {
  if (answer.ok) return undefined
  if (answer.status === 401)
    return { why: `${from} has a different secret: use the same secret on all nodes`, isRefused: true }
  const { detail } = (await answer.json()) as { readonly detail: string }
  return { why: detail, isRefused: answer.status === 409 }
}
