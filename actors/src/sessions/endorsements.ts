/**
 * Gets the endorsement of this node's log before a linearizable read goes to the leader on another node (EX43). The leader
 * then needs no round trip of its own. The log normally responds within the turn. An endorsement is only an optimization,
 * so reads go without one while the log is silent, for example because it waits for a stalled disk.
 */
import { type Address, address } from '@synod/runtime/protocol'
import type { Endorse } from '../replicated/endorsement.ts'
import { logName, majority } from '../replicated/group.ts'
import { firstTarget } from './routes.ts'
import type { SessionCall, SessionContext, SessionState } from './state.ts'

const probeIntervalMs = 1_000

/** Returns false if the call must not wait for the response. */
export function requestEndorsement({ state, nowMs, out }: SessionContext, call: SessionCall): boolean {
  if (!needsReadPoint(state, call) || firstTarget(state, call.group) === state.node) return false
  const log = localLog(state, call.group)
  if (log === undefined) return false
  const probedAt = state.silentLogs.get(call.group)
  if (probedAt !== undefined && nowMs - probedAt < probeIntervalMs) return false
  out.send(log, { type: 'endorse', tag: state.firstTag + call.number } satisfies Endorse)
  if (probedAt === undefined) call.phase = 'endorsing'
  else state.silentLogs.set(call.group, nowMs)
  return probedAt === undefined
}

/** At a tick: makes the calls due that still wait for their log. */
export function stopAwaitingEndorsements({ state, nowMs }: SessionContext): void {
  for (const call of state.calls.values()) {
    if (call.phase !== 'endorsing') continue
    state.silentLogs.set(call.group, nowMs)
    call.retryAt = nowMs
  }
}

function needsReadPoint({ asks }: SessionState, { work }: SessionCall): boolean {
  // Across groups, the read points must follow the evaluation of all shares (TX52).
  if (work.kind === 'submit') return work.isReadOnly && work.shares.length === 1
  if (work.kind !== 'read') return work.kind === 'scan'
  const ask = asks.get(work.ask)
  return ask?.kind === 'read' && !ask.fast && ask.claim === undefined
}

/** Undefined unless this node and the leader are a majority of the group. */
function localLog({ map, node, endorsingLogs }: SessionState, name: string): Address | undefined {
  const group = map.groups[name]
  if (group === undefined || majority(group.members.length) !== 2 || !group.members.includes(node))
    return undefined
  const type = endorsingLogs[group.protocol]
  return type === undefined ? undefined : address(node, type, logName(group))
}
