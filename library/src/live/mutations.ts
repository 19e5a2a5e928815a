/** Runs one attempt of a mutation under its idempotency key (SPEC.md, LQ6, LQ7 and LQ23). */

import { IndefiniteError, Unavailable } from '@synod/cluster/client/errors.ts'
import { errorMessage } from '@synod/runtime/protocol'
import { z } from 'zod'
import type { Wiring } from '../application/wiring.ts'
import { encode, type Failure, type MutateRequest } from '../browser/protocol.ts'
import { decodeOnce, runOnce } from '../data/idempotency/model/once.ts'
import { mutationKeyInfix, ResultExpired } from '../data/idempotency/model/records.ts'
import type { Caller } from '../data/model/environment.ts'
import { type FunctionName, methodName } from '../data/model/function-names.ts'
import { needsNewerCode } from '../data/queries/readable.ts'
import type { Drafts } from '../data/transactions/drafts.ts'
import type { RateDecision, RateLimit } from '../runs/queues/model/rate-limit.ts'
import { type AnyFunction, type LiveCaller, query } from './definition.ts'
import type { EndpointLog } from './endpoint-log.ts'
import { type Api, functionOf, invoke, RequestError, subjectOf } from './outcomes.ts'
import type { Lane } from './scheduler.ts'
import { type TelemetryPorts, telemetryOf } from './telemetry.ts'
import type { Validations } from './validations.ts'

/** The encoded `Outcome`, or a request to send the mutation again. */
export type Verdict = string | { readonly isInDoubt: boolean }

/** With the retention of other keys, one busy connection could use up the keys that jobs and `once` need too. */
export function keyRetentionMs({ retention }: Pick<Wiring, 'retention'>): number {
  return Math.min(retention.retentionMs, 3_600_000)
}

export type MutationPorts = TelemetryPorts &
  Pick<Wiring, 'calls' | 'transact' | 'once' | 'retention' | 'actorCalls' | 'registry'>

export interface MutationHost {
  readonly wiring: MutationPorts
  readonly api: Api
  readonly log: EndpointLog
  readonly validations: Validations
}

export function isOrdered({ functions }: Api, request: MutateRequest): boolean {
  return request.isOrdered || functions.get(request.name)?.ordered === true
}

/** The sequence number is the result in a record of `once`, so it expires and is erased with the keys of the mutations. */
function sequenceKey({ user }: LiveCaller, client: string): string {
  return `${user}${mutationKeyInfix}~${client}`
}

/**
 * [LQ24] A client subscribes to its sequence number, to remove an optimistic update in the batch that reflects the mutation.
 * The response comes later, so the page would otherwise show the change twice.
 */
export function sequenceQueryOf({ once }: Pick<Wiring, 'once'>): AnyFunction {
  return query({
    args: z.string().regex(/^[\w-]{8,64}$/),
    run: async (db, caller, client) =>
      decodeOnce((await db.read(once, sequenceKey(caller, client))).state)?.result ?? 0,
  })
}

/** `ticks`: since the attempt that needs a retry. */
export interface Grant {
  readonly limit: RateLimit
  ticks: number
}

/** Never rejects. `grants`: by key, the limits from which the connection's unfinished mutations have a grant. */
export async function runMutation(
  host: MutationHost,
  caller: LiveCaller,
  request: MutateRequest,
  lane: Lane,
  grants: Map<string, Grant>,
): Promise<Verdict> {
  const { wiring, api, log, validations } = host
  const { name, key, expiresAt, isInDoubt, client, sequence } = request
  const subject = subjectOf(api, 'mutation', name)
  // The key starts with the user, so that `erase` deletes the stored results with the tenant.
  const scopedKey = caller.user + mutationKeyInfix + key
  let failure: Failure | undefined
  // The trace ends with the call, so the failure for the browser is determined before that.
  const onError = (error: unknown, { open }: Caller): never => {
    if (verdictOf(error, name) !== undefined) throw error
    failure ??= log.failureOf(error, subject)
    const { code, message } = failure
    if (open !== undefined) open.describeError = () => `${code}: ${message}`
    throw error
  }
  // Even the name is checked only after the key, because a deployment may have removed a mutation that has committed.
  const once = async (body: (tx: Drafts) => Promise<string>, named?: FunctionName): Promise<string> => {
    const inTime = (tx: Drafts): Promise<string> => {
      if (Date.now() <= expiresAt) return body(tx)
      throw new RequestError('UNAVAILABLE', `${name} arrived too late to be run safely`, {
        mayHaveTakenEffect: isInDoubt,
      })
    }
    const attempt = wiring.transact(tx =>
      runOnce(tx, wiring.once, scopedKey, () => inTime(tx), keyRetentionMs(wiring)),
    )
    return wiring.calls.run('once', scopedKey, of => attempt(of).catch(error => onError(error, of)), {
      kind: 'transaction',
      function: named,
      label: subject,
    })
  }
  let retryAfterMs = 0
  let granted: RateLimit | undefined
  const call = async (tx: Drafts): Promise<string> => {
    // [RT3] Only now, because a repeated mutation gets its stored result.
    if (retryAfterMs > 0) {
      const message = `too many calls of ${name}: try again in ${Math.ceil(retryAfterMs / 1_000)} s`
      throw new RequestError('LIMIT_EXCEEDED', message, { retryAfterMs })
    }
    const running = invoke(
      api,
      'mutation',
      request,
      tx,
      caller,
      args => validations.admit(args, { lane, pace: tx.pace }),
      tx.usage,
    )
    if (!isOrdered(api, request)) return running
    const record = tx.get(wiring.once, sequenceKey(caller, client))
    // The function runs first, so that a retry reports the same error as the attempt whose response was lost.
    const [outcome, last] = await Promise.all([running, record.read()])
    if (Number(last?.result) > sequence)
      throw new RequestError('UNAVAILABLE', `${name} cannot commit after a later mutation of its client`)
    await record.record(sequence)
    await record.expireIn(keyRetentionMs(wiring))
    return outcome
  }
  try {
    return await telemetryOf(wiring).measure(subject, async () => {
      const limit = api.functions.get(name)?.limit
      const isGranted = grants.get(key)?.limit === limit
      grants.delete(key)
      if (limit !== undefined && !isGranted) retryAfterMs = await charge(wiring, limit, caller)
      granted = retryAfterMs === 0 ? limit : undefined
      return once(call, functionOf(api, 'mutation', name))
    })
  } catch (error) {
    const verdict = verdictOf(error, name)
    // [RT3] The retries that this server requests must not use up the limit.
    if (typeof verdict === 'object' && granted && grants.size < api.limits.maxMutations)
      grants.set(key, { limit: granted, ticks: 0 })
    if (typeof verdict === 'object')
      log.warn('a mutation has failed, and its client will retry it', `${name}: ${errorMessage(error)}`)
    if (verdict !== undefined) return verdict
    failure ??= log.failureOf(error, subject)
    if (!isInDoubt) return encode({ error: failure })
    const uncertain = {
      ...failure,
      message: `${failure.message}; it may have taken effect`,
      mayHaveTakenEffect: true,
    }
    return once(async () => encode({ error: failure })).catch(
      (notRecorded: unknown) => verdictOf(notRecorded, name) ?? encode({ error: uncertain }),
    )
  }
}

/** [RT3] Resolves to `waitMs`. Like `app.get(limit, user).take()`. */
async function charge(wiring: MutationPorts, limit: RateLimit, { user }: LiveCaller): Promise<number> {
  const named = methodName(limit.type, 'take')
  const take = (caller: Caller): Promise<unknown> =>
    wiring.actorCalls.call(wiring.registry.require(limit), user, { name: 'take', args: undefined }, caller)
  return ((await wiring.calls.run(named.name, user, take, { function: named })) as RateDecision).waitMs
}

/** Undefined if the mutation itself has failed. */
function verdictOf(error: unknown, name: string): Verdict | undefined {
  if (error instanceof IndefiniteError) return { isInDoubt: true }
  if (error instanceof Unavailable || needsNewerCode(error)) return { isInDoubt: false }
  if (!(error instanceof ResultExpired)) return undefined
  const message = `${name} has already run, but its result is no longer stored`
  return encode({ error: { code: 'RESULT_EXPIRED', message, mayHaveTakenEffect: true } })
}
