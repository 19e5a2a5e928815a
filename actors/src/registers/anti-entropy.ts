/**
 * Replicas compare themselves in passes, so that each gets what it missed (RG6). A pass asks another member for its
 * digests, and then for the entries in leaves that differ. Only the asker changes.
 */
import { type Address, linkTimeoutMs, type NodeId, nodeOf, type Outbox } from '@synod/runtime/protocol'
import { mergeLives } from '../replicated/incarnations.ts'
import { limits, sizeOfEntry } from '../transactions/limits.ts'
import { differing, digestsOf, leavesOfGroup } from './digest.ts'
import type { Exchange } from './messages.ts'
import { isStrict, sumOf } from './quorum.ts'
import { entryOf, keep, type Pass, type ReplicaState, voteOf } from './replica-state.ts'
import { type Entry, everybody, isNewer, type Stamp, stampOf } from './stamp.ts'

type Of<Type extends Exchange['type']> = Extract<Exchange, { type: Type }>

/** How many groups are looked into at once, how many leaves, and how often a question is sent. */
const exchangeLimits = { groups: 16, leaves: 32, sends: 4 }
/** A replica that has lost its memory asks again this often. */
const recoverMs = 100
/** While a pass that has received this much continues, the others wait. They would receive the same entries. */
const exclusiveBytes = 16 << 10

/** Asks again where an answer is missing, and begins the next passes. */
export function exchange(state: ReplicaState, nowMs: number, out: Outbox): void {
  for (const [node, pass] of state.passes) {
    // [MS50]
    if (pass.sends > 0 && nowMs - pass.sentAt < linkTimeoutMs(out, node)) continue
    if (pass.sends >= exchangeLimits.sends) state.passes.delete(node)
    else ask(state, node, pass, nowMs, out)
  }
  beginPasses(state, nowMs, out)
  out.setTimer(
    'exchange',
    state.isRecovering ? recoverMs : state.tuning.exchangeMs * (0.75 + out.random() / 2),
  )
}

/** With all others, or with one. A pass that is already running goes on. */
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
    askNext(state, node, pass, {}, nowMs, out)
  }
}

function askNext(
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
  ask(state, node, pass, nowMs, out)
}

function ask(state: ReplicaState, node: NodeId, pass: Pass, nowMs: number, out: Outbox): void {
  const { tag, asking } = pass
  const to = state.others.find(other => other.node === node)
  if (to === undefined) return
  const isExclusive = (other: Pass): boolean => other.sends === 1 && other.bytes >= exclusiveBytes
  if (pass.sends === 0 && asking.leaves !== undefined && [...state.passes.values()].some(isExclusive)) return
  pass.sends += 1
  pass.sentAt = nowMs
  const { life, forgotten } = state
  const question: Exchange =
    asking.leaves === undefined
      ? { type: 'askDigests', tag, life, ...(asking.groups && { groups: asking.groups }) }
      : { type: 'pull', tag, leaves: asking.leaves, known: knownIn(state, asking.leaves), forgotten }
  out.send(to.replica, question)
}

function knownIn(state: ReplicaState, leaves: readonly number[]): Entry[] {
  return leaves.flatMap(leaf =>
    [...(state.leaves[leaf] ?? [])].map(([key, { counter, by }]): Entry => [key, null, counter, by]),
  )
}

/** The asker's new life is durable before the answer leaves. From then on, our votes report it (RG8). */
export function sendDigests(
  state: ReplicaState,
  from: Address,
  question: Of<'askDigests'>,
  out: Outbox,
): void {
  if (state.isRecovering) return
  const { tag, life, groups } = question
  if (life > (state.lives[nodeOf(from)] ?? 1)) {
    state.lives = mergeLives(state.lives, { [nodeOf(from)]: life })
    out.save('lives', state.lives)
  }
  const { closed, forgotten } = state
  const digests = digestsOf(state.digest, groups)
  const answer: Exchange = { type: 'digests', tag, digests, closed, forgotten, ...voteOf(state) }
  out.send(from, answer)
}

export function onDigests(
  state: ReplicaState,
  node: NodeId,
  answer: Of<'digests'>,
  nowMs: number,
  out: Outbox,
): void {
  const pass = state.passes.get(node)
  if (pass === undefined || answer.tag !== pass.tag) return
  const { groups } = pass.asking
  const places = differing(digestsOf(state.digest, groups), answer.digests)
  if (groups === undefined) {
    pass.groups.push(...places)
    pass.told = answer
    // [RG9] This comparison does not include a late write that comes now, so it must not be taken.
    if (state.isRecovering) state.closed = Math.max(state.closed, answer.closed)
  } else for (const place of places) pass.leaves.push(leafAt(groups, place))
  goOn(state, node, pass, nowMs, out)
}

/** The leaf at a place in the digests of several groups. */
function leafAt(groups: readonly number[], place: number): number {
  return (groups[Math.floor(place / leavesOfGroup)] ?? 0) * leavesOfGroup + (place % leavesOfGroup)
}

/** Sends what is newer here than what the asker knows. */
export function sendEntries(state: ReplicaState, from: Address, question: Of<'pull'>, out: Outbox): void {
  if (state.isRecovering) return
  const { tag, leaves, forgotten } = question
  const known = new Map(question.known.map(entry => [entry[0], stampOf(entry)]))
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
  const answer: Exchange = { type: 'pulled', tag, entries, more: bytes >= limits.pageBytes }
  out.send(from, answer, tag)
}

export function onPulled(
  state: ReplicaState,
  node: NodeId,
  answer: Of<'pulled'>,
  nowMs: number,
  out: Outbox,
): void {
  const pass = state.passes.get(node)
  if (pass === undefined || answer.tag !== pass.tag) return
  for (const entry of answer.entries) {
    keep(state, entry, out)
    pass.bytes += sizeOfEntry({ key: entry[0], value: entry[1] })
  }
  if (answer.more) pass.leaves.push(...(pass.asking.leaves ?? []))
  goOn(state, node, pass, nowMs, out)
}

function goOn(state: ReplicaState, node: NodeId, pass: Pass, nowMs: number, out: Outbox): void {
  if (pass.leaves.length > 0) {
    askNext(state, node, pass, { leaves: pass.leaves.splice(0, exchangeLimits.leaves) }, nowMs, out)
  } else if (pass.groups.length > 0) {
    askNext(state, node, pass, { groups: pass.groups.splice(0, exchangeLimits.groups) }, nowMs, out)
  } else endPass(state, node, pass, nowMs, out)
}

/** Now this replica has everything that the other one had when the pass began. */
function endPass(state: ReplicaState, node: NodeId, pass: Pass, nowMs: number, out: Outbox): void {
  state.passes.delete(node)
  const { closed = 0, forgotten = 0, lives } = pass.told ?? {}
  state.caughtUp.set(node, { at: pass.beganAt, closed, forgotten })
  state.lives = mergeLives(state.lives, lives)
  if (state.isRecovering) recover(state, out)
  const { catchingUp } = state
  if (catchingUp !== undefined && pass.beganAt < catchingUp.since) beginPasses(state, nowMs, out, node)
  tellCaughtUp(state, out)
}

/**
 * [RG7] Others with this many votes must have answered. A write has `write` votes, some perhaps from this replica before
 * its loss. So the votes of the others without it are at most `all - write`, and one more includes a replica that has
 * it. Weak registers promise less.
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

/** The first member asked for this, to forget deleted keys (RG9). */
export function tellCaughtUp(state: ReplicaState, out: Outbox): void {
  const { catchingUp, others, caughtUp, members } = state
  const [first] = members
  if (catchingUp === undefined || first === undefined || state.isRecovering) return
  if (others.some(({ node }) => (caughtUp.get(node)?.at ?? -1) < catchingUp.since)) return
  state.catchingUp = undefined
  out.send(first.replica, { type: 'caughtUp', bound: catchingUp.bound, ...voteOf(state) })
}

/**
 * How old an answer may be: everything that any replica held that long ago is included. Undefined if the replica has
 * not heard of all others since its start, and for strict registers, whose answers are never old.
 */
export function ageOf({ config, others, caughtUp }: ReplicaState, nowMs: number): number | undefined {
  if (isStrict(config) || caughtUp.size < others.length) return undefined
  return Math.ceil(nowMs - Math.min(nowMs, ...[...caughtUp.values()].map(({ at }) => at)))
}
