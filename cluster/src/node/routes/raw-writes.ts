/**
 * Rejects or reports a write through `/kv` or `/tx` that drops data of an application's actor. The gateway checks this, because
 * the results of `apply` must not change (RM10). The write is therefore conditional on the versions that were inspected.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Operation } from '@synod/actors'
import type { Json } from '@synod/runtime/protocol'
import type { Context } from 'hono'
import { principalIn, requestOf } from '../gateway/http-request.ts'
import {
  askSession,
  type Loss,
  type RawWriteGuard,
  type ServiceReply,
  type TransactingNode,
} from '../gateway/node.ts'
import { hasPermission } from '../gateway/permissions.ts'
import { scopeOf } from '../gateway/principal.ts'
import { HttpProblem } from '../gateway/problem.ts'
import { type LossWarning, onLossHeader } from './actor-messages.ts'
import { idempotencyKey, isRetry } from './idempotency.ts'
import { type Transacted, transact } from './transact.ts'

export interface Guarded extends Transacted {
  readonly warnings?: readonly LossWarning[]
}

/** The net effect of a transaction on one row. */
interface Write {
  readonly key: string
  /** Of the first operation that writes the row. */
  readonly index: number
  /** Undefined for a deletion. */
  readonly value: Json | undefined
}

interface Inspected extends Write {
  readonly version: number
  readonly loss: Loss | undefined
}

const maxAttempts = 5
const firstBackoffMs = 5
/** The share of the deadline after which a write that only warns becomes unconditional. */
const retryShare = 0.1
/** The share after which a write with `reject` is not sent, because its outcome would probably be unknown. */
const checkShare = 0.9

/** Like `transact`. Throws `HttpProblem` if the request would cause a loss, and does not allow one. */
export async function guardedTransact(
  c: Context,
  node: TransactingNode,
  deadlineMs: number,
  operations: readonly Operation[],
): Promise<ServiceReply<Guarded>> {
  const guard = node.rawWriteGuard?.()
  if (guard === undefined) return transact(c, node, deadlineMs, operations)
  const startedMs = performance.now()
  const writes = guardedWrites(c, guard, operations)
  if (writes.length === 0) return transact(c, node, deadlineMs, operations)
  const rejects = rejectsLoss(c)
  const hasKey = idempotencyKey(c) !== undefined
  const elapsedMs = (): number => Math.floor(performance.now() - startedMs)
  const timeoutMs = (): number => (rejects ? Math.max(1, deadlineMs - elapsedMs()) : deadlineMs)
  for (let attempt = 1; attempt <= maxAttempts; attempt++) {
    const inspected = await inspect(c, node, timeoutMs, guard, writes)
    if (inspected.status !== 'answered') return inspected
    const rows = inspected.result
    if (rejects && rows.some(({ loss }) => loss !== undefined)) {
      // The first request may have committed before the actor gained what this one would drop.
      const retry = await isRetry(c, node, timeoutMs())
      if (retry.status !== 'answered') return retry
      if (!retry.result) requireNoLoss(rows)
    }
    if (rejects && elapsedMs() > checkShare * deadlineMs)
      return {
        status: 'unavailable',
        detail:
          'the check for data loss timed out; no changes were applied. Retry, or write fewer actors at a time',
      }
    const canRetry = attempt < maxAttempts && elapsedMs() < retryShare * deadlineMs
    const isConditional = rejects || (canRetry && !hasKey)
    const sent = isConditional ? withVersions(operations, rows) : operations
    const reply = await transact(c, node, timeoutMs(), sent)
    if (reply.status !== 'answered') return reply
    const { outcome } = reply.result
    if (outcome.status === 'committed') {
      const warnings = rows.flatMap(row => warningFor(row, outcome.results[row.index]) ?? [])
      return warnings.length === 0 ? reply : { ...reply, result: { ...reply.result, warnings } }
    }
    const isConflict =
      outcome.status === 'refused' &&
      outcome.reason === 'checkFailed' &&
      sent[outcome.operation] !== operations[outcome.operation]
    if (!isConflict) return reply
    // The conflict is now the recorded outcome of the key.
    if (hasKey)
      throw rejection(
        'the actor changed while this write was checked for data loss; no changes were applied. Retry with a new Idempotency-Key',
      )
    await sleep(Math.random() * firstBackoffMs * 2 ** attempt)
  }
  throw rejection(
    'the actor kept changing while this write was checked for data loss; no changes were applied. Call a method instead: synod app call',
  )
}

function guardedWrites(c: Context, guard: RawWriteGuard, operations: readonly Operation[]): readonly Write[] {
  const token = scopeOf(principalIn(c))
  // The transaction itself reports the missing permission.
  if (token !== undefined && !hasPermission(token, 'write', guard.keyspace)) return []
  const firstIndexes = new Map<string, number>()
  const writes = new Map<string, Write>()
  for (const [at, operation] of operations.entries()) {
    const { op, keyspace, key } = operation
    if (op === 'get' || op === 'scan' || op === 'check') continue
    if (keyspace !== guard.keyspace || !guard.covers(key)) continue
    const index = firstIndexes.get(key) ?? at
    firstIndexes.set(key, index)
    // `add` and `append` fail on an actor's row.
    if (op === 'put' || op === 'delete')
      writes.set(key, { key, index, value: op === 'put' ? operation.value : undefined })
  }
  return [...writes.values()]
}

function rejectsLoss(c: Context): boolean {
  const mode = c.req.header(onLossHeader) ?? 'reject'
  if (mode !== 'reject' && mode !== 'warn') throw new HttpProblem(`${onLossHeader} must be reject or warn`)
  return mode === 'reject'
}

/** Holds the values of only one read at a time. */
async function inspect(
  c: Context,
  node: TransactingNode,
  timeoutMs: () => number,
  guard: RawWriteGuard,
  writes: readonly Write[],
): Promise<ServiceReply<readonly Inspected[]>> {
  const rows: Inspected[] = []
  let batchSize = writes.length
  while (rows.length < writes.length) {
    const batch = writes.slice(rows.length, rows.length + batchSize)
    const keys = batch.map(({ key }) => ({ keyspace: guard.keyspace, key }))
    const reply = await askSession(node, { type: 'read', keys, deadlineMs: timeoutMs() }, requestOf(c))
    if (reply.status !== 'answered')
      return reply.status === 'unknown' ? { ...reply, status: 'unavailable' } : reply
    const { result } = reply
    if (result.type !== 'read') throw new Error(`the session responded to a read with ${result.type}`)
    if (result.status === 'ok') {
      for (const [at, { value, version }] of result.values.entries()) {
        const write = batch[at] as Write
        rows.push({ ...write, version, loss: guard.lossOf(write.key, value, write.value) })
      }
    } else if (result.status === 'refused' && batchSize > 1) {
      // A read of valid keys is rejected only for its size.
      batchSize = Math.ceil(batchSize / 4)
    } else
      return { status: result.status === 'refused' ? 'unavailable' : result.status, detail: result.detail }
  }
  return { status: 'answered', result: rows }
}

function withVersions(operations: readonly Operation[], rows: readonly Inspected[]): readonly Operation[] {
  const conditional = [...operations]
  for (const { index, version } of rows) {
    const operation = operations[index]
    if ((operation?.op === 'put' || operation?.op === 'delete') && operation.version === undefined)
      conditional[index] = { ...operation, version }
  }
  return conditional
}

function requireNoLoss(rows: readonly Inspected[]): void {
  const [first, ...others] = rows.flatMap(({ loss }) => loss ?? [])
  if (first === undefined) return
  const more = others.length === 0 ? '' : `, and data of ${others.length} more`
  throw rejection(`this write would drop ${first.dropped}${more}; no changes were applied. ${first.remedy}`)
}

function rejection(detail: string): HttpProblem {
  return new HttpProblem(detail, 409, 'data-loss')
}

function warningFor({ key, version, loss }: Inspected, result: object = {}): LossWarning | undefined {
  // A retry returns the result of a write that preceded the inspection.
  const isReplay = 'version' in result && Number(result.version) <= version
  if (loss === undefined || isReplay) return undefined
  return { key, detail: `this write dropped ${loss.dropped}. ${loss.remedy}`, previous: loss.previous }
}
