/** Classifies requests by the storage growth that they cause. Higher classes are rejected earlier. */
import type { Operation, OrdersRequest, PaymentRequest, SessionRequest, StockRequest } from '@synod/actors'

export type ClientRequest = SessionRequest | OrdersRequest | StockRequest | PaymentRequest

export const storageGrowth = {
  nothing: 0,
  /** Advances runs that are already stored (FU34). Nodes report this class separately, so it is never their `refuses`. */
  backlog: 0.5,
  /** Changes numbers or removes rows. Allowed at full capacity, so that users can free space. */
  change: 1,
  /** A result that is stored for retries: for days under an `Idempotency-Key`. */
  answer: 2,
  rows: 3,
} as const

/** Why a write is rejected, if it is. `errorFor`: why the nodes lack the capacity for a class. */
export function rejectionOf(
  growth: number,
  errorFor: (growth: number) => string | undefined,
): string | undefined {
  if (growth === storageGrowth.nothing) return undefined
  // Above the disk reserve, a shortage only keeps further tasks from starting, so that running ones can record their outcome.
  if (growth === storageGrowth.backlog && errorFor(storageGrowth.change) === undefined) return undefined
  return errorFor(growth)
}

export function growthOf(request: ClientRequest): number {
  const own = growthWithoutResult(request)
  return 'retainMs' in request && own < storageGrowth.answer ? storageGrowth.answer : own
}

function growthWithoutResult(request: ClientRequest): number {
  switch (request.type) {
    case 'transact':
      return Math.max(...request.operations.map(growthOfOperation))
    case 'create':
    case 'addItem':
    case 'batchInit':
    case 'bulk':
      return storageGrowth.rows
    case 'read':
    case 'scan':
    case 'lookup':
    case 'routes':
    case 'find':
    case 'status':
      return storageGrowth.nothing
    default:
      return storageGrowth.change
  }
}

function growthOfOperation(operation: Operation): number {
  switch (operation.op) {
    case 'put':
    case 'append':
      return storageGrowth.rows
    case 'add':
      // It creates a row only if it gives an initial value.
      return operation.initial === undefined ? storageGrowth.change : storageGrowth.rows
    case 'get':
    case 'scan':
      return storageGrowth.answer
    case 'delete':
    case 'plan':
      return storageGrowth.change
    case 'check':
      return storageGrowth.nothing
  }
}

/** 0 if the request is not a batch. */
export function rowsOfBatch(request: ClientRequest): number {
  if (request.type !== 'batchInit') return 0
  if ('orders' in request) return request.orders
  return 'items' in request ? request.items : request.users
}

/** The parts of the library's rows that identify a tombstone (ER5), a purge notice (PG8) and the marker of a cleared collection (CO4). */
interface Bookkeeping {
  readonly state?: { readonly isExpired?: unknown; readonly phase?: unknown } | null
  readonly timers?: { readonly collect?: unknown } | null
}

const maxBookkeepingLength = 4_096

/** Whether the request only deletes data, apart from the rows that the library writes when it deletes. */
export function isDeletion(request: ClientRequest): boolean {
  if (request.type !== 'transact' || 'retainMs' in request) return false
  const { operations } = request
  if (operations.some(({ op }) => op !== 'delete' && op !== 'check' && op !== 'put')) return false
  const puts = operations.filter(operation => operation.op === 'put')
  const smallRows = puts
    .filter(({ value }) => JSON.stringify(value).length <= maxBookkeepingLength)
    .map(({ value }) => value as Bookkeeping | null)
  const markers = smallRows.filter(row => row?.timers?.collect !== undefined).length
  const tombstones = smallRows.filter(row => row?.state?.isExpired === true).length
  const deletions = operations.filter(({ op }) => op === 'delete').length
  const hasNotice =
    smallRows.some(row => row?.state?.phase === 'emptied') &&
    operations.some(operation => operation.op === 'delete' && operation.erases !== undefined)
  // Clearing a collection also rewrites the row of its actor.
  return puts.length <= 2 * markers + Math.min(tombstones + Number(hasNotice), deletions)
}

/** Admits deletions with an idempotency key below the disk reserve. Each stores a result, so their number is limited. */
export class DeletionAllowance {
  readonly #maxOperations: number
  /** Undefined above the reserve. */
  #remaining: number | undefined

  constructor(maxOperations = 20_000) {
    this.#maxOperations = maxOperations
  }

  /** `refuses`: the lowest `storageGrowth` that is rejected. */
  observe(refuses: number): void {
    this.#remaining = refuses === storageGrowth.change ? (this.#remaining ?? this.#maxOperations) : undefined
  }

  admits(request: ClientRequest): boolean {
    if (request.type !== 'transact' || this.#remaining === undefined) return false
    const { operations } = request
    if (operations.length > this.#remaining || !operations.some(({ op }) => op === 'delete')) return false
    if (operations.some(({ op }) => op !== 'delete' && op !== 'check')) return false
    this.#remaining -= operations.length
    return true
  }
}
