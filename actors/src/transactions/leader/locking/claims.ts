/**
 * Claims of clients that retry a transaction (SPEC.md, TX29). A read that claims its keys is answered when its turn has
 * come, and the next one waits until that client has committed. So the versions still hold then. Claims are only in
 * memory. If one is lost, two clients meet again, and one of them retries.
 */
import { type Address, type NodeId, nodeOf, type Request } from '@synod/runtime/protocol'
import { itemOf, type LockRequest } from '../../../concurrency/lock-modes.ts'
import { acquire, conflicting, type LockTable, release } from '../../../concurrency/lock-table.ts'
import {
  type Age,
  candidates,
  dequeue,
  enqueue,
  isOlder,
  mayGo,
  type WaitQueue,
} from '../../../concurrency/waiting.ts'
import type { RefusedOperation } from '../../commands.ts'
import type { Claim, Numbered, ReadKeys, TxKey } from '../../messages.ts'
import { txId } from '../../rows.ts'
import { armTick, type Turn, tuning } from '../state.ts'

export interface ClaimingRead {
  readonly asker: Address | Request
  readonly message: ReadKeys & { readonly claim: Claim }
}

interface Claimed extends ClaimingRead {
  readonly age: Age
  /** When the claim was granted. While it waits: when its caller gives up. */
  atMs: number
}

export interface Claims {
  readonly table: LockTable
  readonly queue: WaitQueue
  /** By holder: the granted claims and the waiting ones. */
  readonly all: Map<string, Claimed>
  /** Keys that are no longer claimed. At the end of the event, the queue is served with them. */
  readonly freed: LockRequest[]
}

/** [TX29] True if the read may continue now. Otherwise it is kept, and continues when its turn has come. */
export function claimKeys(turn: Turn, read: ClaimingRead): boolean {
  const { claims, nowMs } = turn.state
  const { keys, claim } = read.message
  const { holder, triedMs, patienceMs } = claim
  const request: LockRequest = { items: new Map(keys.map(key => [itemOf(key), 'exclusive'])), prefixes: [] }
  if (holds(claims, holder, request)) return true
  endClaim(turn, holder)
  const age = { timeMs: nowMs - triedMs, tx: holder }
  const isFree = mayGo(claims.table, claims.queue, { age, request })
  claims.all.set(holder, { ...read, age, atMs: isFree ? nowMs : nowMs + patienceMs })
  if (isFree) acquire(claims.table, holder, request)
  else enqueue(claims.queue, { tx: holder, age, request, escrow: [], arrivedAt: nowMs, retryAt: 0 })
  armTick(turn)
  return isFree
}

/** The same read may arrive twice, and a holder whose commit was refused reads its keys again. */
function holds({ table }: Claims, holder: string, { items }: LockRequest): boolean {
  const held = table.held.get(holder)
  return held !== undefined && [...items.keys()].every(item => held.items.has(item))
}

/** The holder's read, if it still waits for its turn. */
export function waitingRead({ state: { claims } }: Turn, holder: string): ClaimingRead | undefined {
  return claims.queue.waiters.has(holder) ? claims.all.get(holder) : undefined
}

export function endClaim({ state: { claims } }: Turn, holder: string): void {
  if (!claims.all.delete(holder)) return
  const request = release(claims.table, holder) ?? dequeue(claims.queue, holder)?.request
  if (request !== undefined) claims.freed.push(request)
}

/**
 * [TX31] A transaction with these operations has committed here, or is prepared. Claims of other sessions stay, although
 * the versions are outdated: whoever changes a key without pause would end them all.
 */
export function endClaimsOn(turn: Turn, tx: TxKey, operations: readonly Numbered[]): void {
  const { table } = turn.state.claims
  if (table.held.size === 0) return
  const { session } = txId(tx)
  for (const { operation } of operations) {
    for (const holder of table.items.get(itemOf(operation))?.holders ?? []) {
      if (holder.startsWith(`${session}/`) || !holder.includes('/')) endClaim(turn, holder)
    }
  }
}

/** [TX46] The conflict of a share that has a yielding add to a claimed key. */
export function conflictWithClaim(
  { state }: Turn,
  operations: readonly Numbered[],
): RefusedOperation | undefined {
  const { table } = state.claims
  if (table.held.size === 0) return undefined
  for (const { operation: add } of operations) {
    if (add.op !== 'add' || add.yields !== true) continue
    for (const holder of table.items.get(itemOf(add))?.holders ?? []) {
      const claimed = table.held.get(holder)?.items
      const failed = operations.find(
        ({ operation }) => 'version' in operation && claimed?.has(itemOf(operation)),
      )
      if (failed !== undefined)
        return { reason: 'checkFailed', operation: failed.index, detail: `${itemOf(add)}: is claimed` }
    }
  }
  return undefined
}

/** [TX31] Claims end when the node that requested them becomes unreachable. */
export function endClaimsOf(turn: Turn, node: NodeId): void {
  for (const [holder, { asker }] of turn.state.claims.all) {
    if ((typeof asker === 'string' ? nodeOf(asker) : asker.node) === node) endClaim(turn, holder)
  }
}

/** [TX31] Claims expire, because a client may stall or die. */
export function endOldClaims(turn: Turn): void {
  const { claims, nowMs } = turn.state
  for (const [holder, { atMs }] of claims.all) {
    if (nowMs >= atMs + (claims.table.held.has(holder) ? tuning.claimMs : 0)) endClaim(turn, holder)
  }
  for (const { tx, age, request } of claims.queue.waiters.values()) {
    for (const holder of conflicting(claims.table, request, tx)) {
      const claimed = claims.all.get(holder)
      if (claimed === undefined || !isOlder(age, claimed.age)) continue
      if (nowMs >= claimed.atMs + tuning.claimBeforeOlderMs) endClaim(turn, holder)
    }
  }
}

/** Lets every read continue whose turn has come, the oldest first. */
export function serveClaims({ state }: Turn, go: (read: ClaimingRead) => void): void {
  const { claims, nowMs } = state
  for (let freed = claims.freed.pop(); freed !== undefined; freed = claims.freed.pop()) {
    for (const waiter of candidates(claims.queue, freed)) {
      const claimed = claims.all.get(waiter.tx)
      if (claimed === undefined || !mayGo(claims.table, claims.queue, waiter)) continue
      dequeue(claims.queue, waiter.tx)
      acquire(claims.table, waiter.tx, waiter.request)
      claimed.atMs = nowMs
      go(claimed)
    }
  }
}
