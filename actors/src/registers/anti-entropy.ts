/**
 * [RG6] Anti-entropy. A pass requests another member's digests, and then pulls the entries of the leaves that differ. Only
 * the requester changes.
 */
import { type Address, linkTimeoutMs, type NodeId, nodeOf, type Outbox } from '@synod/runtime/protocol'
import { mergeIncarnations } from '../replicated/incarnations.ts'
import { limits, sizeOfEntry } from '../transactions/limits.ts'
import { differing, digestsOf, leavesOfGroup } from './digest.ts'
import type { Exchange } from './messages.ts'
import { isStrict, sumOf } from './quorum.ts'
import { entryOf, keep, type Pass, type ReplicaState, voteOf } from './replica-state.ts'
import { type Entry, everybody, isNewer, type Stamp, stampOf } from './stamp.ts'

type Of<Type extends Exchange['type']> = Extract<Exchange, { type: Type }>

/** For each request. */
const passLimits = { groups: 16, leaves: 32, sends: 4 }
const recoveryIntervalMs = 100
/** While a pass that has received this much continues, the others wait. They would receive the same entries. */
const exclusiveBytes = 16 << 10

/** Retransmits pending requests, and starts the next passes. */
export function runAntiEntropy(state: ReplicaState, nowMs: number, out: Outbox): void {
  for (const [node, pass] of state.passes) {
    // [MS50] The response may still be on its way over a slow link.
    if (pass.sends > 0 && nowMs - pass.sentAt < linkTimeoutMs(out, node)) continue
    if (pass.sends >= passLimits.sends) state.passes.delete(node)
    else sendRequest(state, node, pass, nowMs, out)
  }
  beginPasses(state, nowMs, out)
  out.setTimer(
    'exchange',
    state.isRecovering ? recoveryIntervalMs : state.tuning.exchangeMs * (0.75 + out.random() / 2),
  )
}

/** Running passes continue. */
export function beginPasses(state: ReplicaState, nowMs: number, out: Outbox, only?: NodeId): void {
  for (const { node } of state.others) {
    if (state.passes.has(node) || (only !== undefined && node !== only)) continue
    const pass: Pass = {
      beganAt: nowMs,
      tag: 0,
      sends: 0,
      sentAt: nowMs,
      bytes: 0,
      asking: {},
      groups: [],
      leaves: [],
    }
    state.passes.set(node, pass)
    nextRequest(state, node, pass, {}, nowMs, out)
  }
}

function nextRequest(
  state: ReplicaState,
  node: NodeId,
  pass: Pass,
  asking: Pass['asking'],
  nowMs: number,
  out: Outbox,
): void {
  pass.asking = asking
  pass.tag = state.nextTag++
  pass.sends = 0
  sendRequest(state, node, pass, nowMs, out)
}

function sendRequest(state: ReplicaState, node: NodeId, pass: Pass, nowMs: number, out: Outbox): void {
  const { tag, asking } = pass
  const to = state.others.find(other => other.node === node)
  if (to === undefined) return
  const isExclusive = (other: Pass): boolean => other.sends === 1 && other.bytes >= exclusiveBytes
  if (pass.sends === 0 && asking.leaves !== undefined && [...state.passes.values()].some(isExclusive)) return
  pass.sends += 1
  pass.sentAt = nowMs
  const { life, forgotten } = state
  const request: Exchange =
    asking.leaves === undefined
      ? { type: 'askDigests', tag, life, ...(asking.groups && { groups: asking.groups }) }
      : { type: 'pull', tag, leaves: asking.leaves, known: knownIn(state, asking.leaves), forgotten }
  out.send(to.replica, request)
}

function knownIn(state: ReplicaState, leaves: readonly number[]): Entry[] {
  return leaves.flatMap(leaf =>
    [...(state.leaves[leaf] ?? [])].map(([key, { counter, by }]): Entry => [key, null, counter, by]),
  )
}

/** [RG8] The requester's new incarnation is durable before the response leaves, and later votes report it. */
export function sendDigests(
  state: ReplicaState,
  from: Address,
  request: Of<'askDigests'>,
  out: Outbox,
): void {
  if (state.isRecovering) return
  const { tag, life, groups } = request
  if (life > (state.lives[nodeOf(from)] ?? 1)) {
    state.lives = mergeIncarnations(state.lives, { [nodeOf(from)]: life })
    out.save('lives', state.lives)
  }
  const { closed, forgotten } = state
  const digests = digestsOf(state.digest, groups)
  const response: Exchange = { type: 'digests', tag, digests, closed, forgotten, ...voteOf(state) }
  out.send(from, response)
}

export function onDigests(
  state: ReplicaState,
  node: NodeId,
  response: Of<'digests'>,
  nowMs: number,
  out: Outbox,
): void {
  const pass = state.passes.get(node)
  if (pass === undefined || response.tag !== pass.tag) return
  const { groups } = pass.asking
  const positions = differing(digestsOf(state.digest, groups), response.digests)
  if (groups === undefined) {
    pass.groups.push(...positions)
    pass.reported = response
    // [RG9] This pass would miss a late write, so the replica must reject it.
    if (state.isRecovering) state.closed = Math.max(state.closed, response.closed)
  } else for (const position of positions) pass.leaves.push(leafAt(groups, position))
  continuePass(state, node, pass, nowMs, out)
}

/** `position`: in the concatenated digests of `groups`. */
function leafAt(groups: readonly number[], position: number): number {
  return (groups[Math.floor(position / leavesOfGroup)] ?? 0) * leavesOfGroup + (position % leavesOfGroup)
}

/** Sends the entries that are newer than the requester's. */
export function sendEntries(state: ReplicaState, from: Address, request: Of<'pull'>, out: Outbox): void {
  if (state.isRecovering) return
  const { tag, leaves, forgotten } = request
  const known = new Map(request.known.map(entry => [entry[0], stampOf(entry)]))
  const missing: Stamp = { counter: forgotten, by: everybody }
  const entries: Entry[] = []
  let bytes = 0
  const keys = [...known.keys(), ...leaves.flatMap(leaf => [...(state.leaves[leaf]?.keys() ?? [])])]
  for (const key of new Set(keys)) {
    if (bytes >= limits.pageBytes) break
    const entry = entryOf(state, key)
    if (!isNewer(stampOf(entry), known.get(key) ?? missing)) continue
    entries.push(entry)
    bytes += sizeOfEntry({ key, value: entry[1] })
  }
  const response: Exchange = { type: 'pulled', tag, entries, more: bytes >= limits.pageBytes }
  out.send(from, response, tag)
}

export function onPulled(
  state: ReplicaState,
  node: NodeId,
  response: Of<'pulled'>,
  nowMs: number,
  out: Outbox,
): void {
  const pass = state.passes.get(node)
  if (pass === undefined || response.tag !== pass.tag) return
  for (const entry of response.entries) {
    keep(state, entry, out)
    pass.bytes += sizeOfEntry({ key: entry[0], value: entry[1] })
  }
  if (response.more) pass.leaves.push(...(pass.asking.leaves ?? []))
  continuePass(state, node, pass, nowMs, out)
}

function continuePass(state: ReplicaState, node: NodeId, pass: Pass, nowMs: number, out: Outbox): void {
  if (pass.leaves.length > 0) {
    nextRequest(state, node, pass, { leaves: pass.leaves.splice(0, passLimits.leaves) }, nowMs, out)
  } else if (pass.groups.length > 0) {
    nextRequest(state, node, pass, { groups: pass.groups.splice(0, passLimits.groups) }, nowMs, out)
  } else endPass(state, node, pass, nowMs, out)
}

/** This replica now has everything that the peer had when the pass started. */
function endPass(state: ReplicaState, node: NodeId, pass: Pass, nowMs: number, out: Outbox): void {
  state.passes.delete(node)
  const { closed = 0, forgotten = 0, lives } = pass.reported ?? {}
  state.caughtUp.set(node, { at: pass.beganAt, closed, forgotten })
  state.lives = mergeIncarnations(state.lives, lives)
  if (state.isRecovering) recover(state, out)
  const { catchingUp } = state
  if (catchingUp !== undefined && pass.beganAt < catchingUp.since) beginPasses(state, nowMs, out, node)
  reportCaughtUp(state, out)
}

/**
 * [RG7] The replicas that lack a write have at most `all - write` votes, even if this one voted for it before its data loss.
 * So peers with one more vote include a replica that has it. Weak quorums guarantee less.
 */
function recover(state: ReplicaState, out: Outbox): void {
  const { config, members, others, caughtUp } = state
  const needed = isStrict(config) ? sumOf(members) - config.write + 1 : Math.min(config.read, sumOf(others))
  if (sumOf(others.filter(({ node }) => caughtUp.has(node))) < needed) return
  state.isRecovering = false
  state.closed = Math.max(state.closed, ...[...caughtUp.values()].map(({ closed }) => closed))
  state.forgotten = Math.max(state.forgotten, ...[...caughtUp.values()].map(({ forgotten }) => forgotten))
  out.save('lives', state.lives)
  out.save('closed', state.closed)
  out.save('forgotten', state.forgotten)
  out.save('recovered', state.incarnation)
  out.note('replica has recovered', { set: config.set })
}

/** [RG9] Completes the `catchUp` step of tombstone collection. */
export function reportCaughtUp(state: ReplicaState, out: Outbox): void {
  const { catchingUp, others, caughtUp, members } = state
  const [first] = members
  if (catchingUp === undefined || first === undefined || state.isRecovering) return
  if (others.some(({ node }) => (caughtUp.get(node)?.at ?? -1) < catchingUp.since)) return
  state.catchingUp = undefined
  out.send(first.replica, { type: 'caughtUp', bound: catchingUp.bound, ...voteOf(state) })
}

/**
 * A response includes everything that any replica held this many milliseconds ago. Undefined until a pass with each peer has
 * completed, and for strict quorums, which are never stale.
 */
export function stalenessOf({ config, others, caughtUp }: ReplicaState, nowMs: number): number | undefined {
  if (isStrict(config) || caughtUp.size < others.length) return undefined
  return Math.ceil(nowMs - Math.min(nowMs, ...[...caughtUp.values()].map(({ at }) => at)))
}
