/** The state of a quorum replica: its entries, and the knowledge that lets it vote. */
import type { Json, NodeId, Outbox } from '@synod/runtime/protocol'
import type { Incarnations } from '../replicated/incarnations.ts'
import { insertKey, removeKey, type SortedKeys } from '../replicated/store/sorted-keys.ts'
import { heapSizeOf } from '../replicated/store/stored-value.ts'
import type { ReplicaSet } from '../sharding/shard-map.ts'
import { type Digest, leafOf, toggle } from './digest.ts'
import type { Vote } from './messages.ts'
import type { VotingMember } from './quorum.ts'
import { type Entry, everybody, isNewer, type Stamp } from './stamp.ts'

export interface ReplicaTuning {
  /** How often a replica compares itself with the others. */
  readonly exchangeMs: number
  /** How often deleted keys are forgotten. A write must reach its second phase within this time. */
  readonly forgetMs: number
}
export const defaultTuning: ReplicaTuning = { exchangeMs: 1_000, forgetMs: 30_000 }

export interface ReplicaConfig extends ReplicaSet {
  readonly tuning?: Partial<ReplicaTuning>
}

export interface Held extends Stamp {
  /** Null if the key is deleted. */
  readonly value: Json
}

/** One comparison with another member. */
export interface Pass {
  readonly beganAt: number
  /** The present question: the digests of all groups, of the leaves in some groups, or the entries of some leaves. */
  asking: { readonly groups?: readonly number[]; readonly leaves?: readonly number[] }
  tag: number
  sends: number
  sentAt: number
  /** The size of the entries that have arrived. */
  bytes: number
  /** Groups and leaves that differ, and are still to be asked for. */
  readonly groups: number[]
  readonly leaves: number[]
  reported?: { readonly closed: number; readonly forgotten: number; readonly lives?: Incarnations }
}

/** What the last complete pass with another member said. `at`: when it began. */
export interface CaughtUp {
  readonly at: number
  readonly closed: number
  readonly forgotten: number
}

/** The first member's round of forgetting. */
export interface Round {
  readonly bound: number
  step: 'close' | 'catchUp'
  /** Member → its life when it answered the present step. */
  readonly answers: Map<NodeId, number>
}

export interface ReplicaState {
  readonly config: ReplicaSet
  readonly tuning: ReplicaTuning
  readonly members: readonly VotingMember[]
  readonly others: readonly VotingMember[]
  readonly incarnation: string
  readonly life: number
  /** By leaf of the digest, then by key. */
  readonly leaves: (Map<string, Held> | undefined)[]
  readonly keys: SortedKeys
  readonly digest: Digest
  /** An estimate of the heap that the entries take, for the node's capacity check. */
  heapBytes: number
  /** The highest counter of all entries. */
  counter: number
  /** Deleted keys that are not forgotten yet, about in the order of their deletion. */
  readonly deleted: Set<string>
  lives: Incarnations
  /** No write up to this counter changes anything any longer. */
  closed: number
  /** Keys that were deleted up to this counter are gone. */
  forgotten: number
  /** The writes that coordinators call complete, by coordinator (RG13). */
  readonly completed: Map<string, { readonly from: number; readonly to: number }>
  /** The replica lost its memory and must learn from the others before it answers reads. */
  isRecovering: boolean
  readonly passes: Map<NodeId, Pass>
  readonly caughtUp: Map<NodeId, CaughtUp>
  /** Asked to catch up with all others since then. */
  catchingUp: { readonly bound: number; readonly since: number } | undefined
  round: Round | undefined
  /** The counter when the timer for forgetting last fired. */
  counterBefore: number
  nextTag: number
}

/** The rows of entries begin with this. */
export const entryRows = { from: 'k/', to: 'k0' } as const

/** The row of a key from a backup, the same for every replica. */
export function restoredRow(key: string, value: Json, counter: number): readonly [string, unknown] {
  return [entryRows.from + key, [value, counter, 'backup']]
}

/** The row that makes all later writes to a restored replica take counters above `floor`. */
export function counterFloorRow(floor: number): readonly [string, unknown] {
  return ['closed', floor]
}

export function heldOf({ leaves }: ReplicaState, key: string): Held | undefined {
  return leaves[leafOf(key)]?.get(key)
}

/** A key that is not held may have been deleted and forgotten. Its stamp is newer than any write up to then. */
export function entryOf(state: ReplicaState, key: string): Entry {
  const held = heldOf(state, key)
  return held === undefined
    ? [key, null, state.forgotten, everybody]
    : [key, held.value, held.counter, held.by]
}

/** The record of an entry, and its slots in the map and in the sorted keys. */
const entryOverheadBytes = 128

function heapBytesOf(key: string, held: Held | undefined): number {
  return held === undefined ? 0 : entryOverheadBytes + heapSizeOf(key) + heapSizeOf(held.value)
}

/** Puts an entry into memory, in place of an older one. */
export function put(state: ReplicaState, key: string, held: Held): void {
  const leaf = leafOf(key)
  state.leaves[leaf] ??= new Map()
  const entries = state.leaves[leaf]
  const before = entries.get(key)
  if (before === undefined) insertKey(state.keys, key)
  else toggle(state.digest, leaf, key, before)
  entries.set(key, held)
  state.heapBytes += heapBytesOf(key, held) - heapBytesOf(key, before)
  toggle(state.digest, leaf, key, held)
  if (held.value === null) state.deleted.add(key)
  else state.deleted.delete(key)
  state.counter = Math.max(state.counter, held.counter)
}

/** Keeps an entry if it is newer than the one that is held. */
export function keep(state: ReplicaState, [key, value, counter, by]: Entry, out: Outbox): void {
  const [, , ownCounter, ownBy] = entryOf(state, key)
  if (!isNewer({ counter, by }, { counter: ownCounter, by: ownBy })) return
  put(state, key, { value, counter, by })
  out.save(`${entryRows.from}${key}`, [value, counter, by])
}

/** Forgets a deleted key. */
export function forgetKey(state: ReplicaState, key: string, out: Outbox): void {
  const leaf = leafOf(key)
  const held = state.leaves[leaf]?.get(key)
  if (held === undefined) return
  toggle(state.digest, leaf, key, held)
  state.leaves[leaf]?.delete(key)
  state.heapBytes -= heapBytesOf(key, held)
  removeKey(state.keys, key)
  state.deleted.delete(key)
  out.erase(`${entryRows.from}${key}`)
}

/** What a replica tells observers. */
export type QuorumReplicaNow = Pick<ReplicaSet, 'set' | 'votes' | 'read' | 'write'> & {
  readonly keys: number
  /** Deleted keys that are not forgotten yet. */
  readonly deleted: number
  readonly counter: number
  readonly forgotten: number
  readonly recovering: boolean
}

export function nowOf(state: ReplicaState): QuorumReplicaNow {
  const { config, keys, deleted, counter, forgotten, isRecovering } = state
  const { set, votes, read, write } = config
  const held = keys.blocks.reduce((sum, block) => sum + block.length, 0)
  return {
    set,
    votes: { ...votes },
    read,
    write,
    keys: held - deleted.size,
    deleted: deleted.size,
    counter,
    forgotten,
    recovering: isRecovering,
  }
}

export function voteOf({ life, lives }: ReplicaState): Vote {
  return Object.keys(lives).length === 0 ? { life } : { life, lives }
}
