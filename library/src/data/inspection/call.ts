/** Calls a method by name, at most once per idempotency key. Members and the CLI share this code and its records. */
import { randomUUID } from 'node:crypto'
import { DefiniteError, IndefiniteError, Unavailable } from '@synod/cluster/client/errors.ts'
import { suggestion } from '@synod/cluster/config/suggestions.ts'
import { HttpProblem } from '@synod/cluster/node/gateway/problem.ts'
import type { CallResult, MethodCall } from '@synod/cluster/node/routes/actor-messages.ts'
import { codeOf } from '@synod/cluster/process/failure.ts'
import { errorMessage } from '@synod/runtime/errors'
import type { Json } from '@synod/runtime/protocol'
import { digestOf } from '../../runs/journal/digest.ts'
import { ResultExpired } from '../idempotency/model/records.ts'
import type { Actor } from '../model/actors/definition.ts'
import { checkKey } from '../model/actors/keys.ts'
import { Invalid } from '../model/actors/schema.ts'
import type { Transaction } from '../model/transaction.ts'
import { tag, untag } from '../model/values/tags.ts'
import { storableCopy } from '../model/values/value.ts'

interface Transactor {
  transaction<Result>(body: (tx: Transaction) => Promise<Result>): Promise<Result>
  once<Result>(key: string, body: (tx: Transaction) => Promise<Result>): Promise<Result>
}

/** Stored as the result of `once`. */
export interface CallRecord {
  /** A digest of the method and its argument. */
  readonly fingerprint: string
  /** Identifies the request that ran the method. */
  readonly requestId: string
  readonly result?: Json | undefined
}

/** Leaves space for the digest in a key. */
const maxPartitionLength = 840

/** Throws `HttpProblem`. */
export async function callMethod(
  app: Transactor,
  actor: Actor,
  { type, key, method, args, tagged }: MethodCall,
  idempotencyKey: string | undefined,
): Promise<CallResult> {
  const methods = Object.keys(actor.definition.on)
  if (!methods.includes(method))
    throw new HttpProblem(`${type} has no method ${JSON.stringify(method)}; ${suggestion(method, methods)}`)
  const request = {
    fingerprint: digestOf({ method, args, tagged: tagged || undefined } as Json),
    requestId: randomUUID(),
  }
  const body = async (tx: Transaction): Promise<CallRecord> => {
    const invoke = tx.get(actor, key)[method] as (args: unknown) => Promise<unknown>
    const result = await invoke(tagged ? untag(args, 'the argument') : args)
    const hasTags = tagged && result !== undefined
    return { ...request, result: hasTags ? tag(storableCopy(result, 'the result')) : toJson(result) }
  }
  let record: CallRecord
  try {
    checkKey(type, key)
    record = await (idempotencyKey === undefined
      ? app.transaction(body)
      : app.once(callRecordKey(type, key, idempotencyKey), body))
  } catch (error) {
    throw problemOf(error, `${type}.${method}`)
  }
  if (record.fingerprint !== request.fingerprint) {
    const detail = `this idempotency key was used for another method or argument of ${type} ${key}; no changes were applied`
    throw new HttpProblem(detail, 422, 'conflicting-request')
  }
  return { result: record.result, isReplay: record.requestId !== request.requestId }
}

/** In the actor's partition, so that one group commits both, and the tenant's erasure deletes the result. */
export function callRecordKey(type: string, key: string, idempotencyKey: string): string {
  const [partition = ''] = key.split('/', 1)
  return `${partition.slice(0, maxPartitionLength).toWellFormed()}/call-${digestOf([type, key, idempotencyKey])}`
}

/** A method may return values that JSON lacks. */
function toJson(result: unknown): Json | undefined {
  const text: string | undefined = JSON.stringify(result, (_, part: unknown) => {
    if (part instanceof Map || part instanceof Set) return [...part]
    return typeof part === 'bigint' ? String(part) : part
  })
  return text === undefined ? undefined : JSON.parse(text)
}

function problemOf(error: unknown, method: string): HttpProblem {
  const message = errorMessage(error)
  if (error instanceof IndefiniteError) return new HttpProblem(message, 504, 'outcome-unknown')
  if (error instanceof ResultExpired) {
    const detail = `${method} already committed with this idempotency key, and its result is no longer stored`
    return new HttpProblem(detail, 410, 'result-expired')
  }
  if (error instanceof Invalid || codeOf(error) === 'SYNOD_USAGE') return new HttpProblem(message)
  if (error instanceof Unavailable) return new HttpProblem(message, 503, 'unavailable')
  // Most of the library's own messages already state the outcome.
  const detail =
    error instanceof DefiniteError
      ? `${method} had no effect: ${message}`
      : `${method} failed: ${message}; no changes were applied`
  return new HttpProblem(detail, 409, 'refused')
}
