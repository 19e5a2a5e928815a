/** Runs one attempt of a mutation under its idempotency key (SPEC.md, LQ6 and LQ7). */

import { errorMessage } from '@synod/runtime/protocol'
import { encode, type MutateRequest } from '../../browser/protocol.ts'
import { IndefiniteError, Unavailable } from '../../client/errors.ts'
import type { Application } from '../application/application.ts'
import { NewerState } from '../model/actors/row.ts'
import { runOnce } from '../model/idempotency/once.ts'
import { ResultExpired } from '../model/idempotency/records.ts'
import type { Drafts } from '../transactions/drafts.ts'
import type { LiveCaller } from './definition.ts'
import type { EndpointLog } from './endpoint-log.ts'
import { type Api, invoke, RequestError, subjectOf } from './outcomes.ts'
import type { Lane } from './scheduler.ts'
import { telemetryOf } from './telemetry.ts'
import type { Validations } from './validations.ts'

/** The encoded `Outcome`, or a request to send the mutation again. */
export type Verdict = string | { readonly isInDoubt: boolean }

/** With the default retention of a day, one busy connection could use up the keys that jobs and `once` need too. */
export function keyRetentionMs({ wiring }: Application): number {
  return Math.min(wiring.retention.retentionMs, 3_600_000)
}

/** Never rejects. */
export async function runMutation(
  host: {
    readonly app: Application
    readonly api: Api
    readonly log: EndpointLog
    readonly validations: Validations
  },
  caller: LiveCaller,
  request: MutateRequest,
  lane: Lane,
): Promise<Verdict> {
  const { app, api, log, validations } = host
  const { name, key, expiresAt, isInDoubt } = request
  const subject = subjectOf(api, 'mutation', name)
  // The key starts with the user, so that `erase` deletes the stored results with the tenant.
  const scopedKey = `${caller.user}/~live/${key}`
  // Even the name is checked only after the key, because a deployment may have removed a mutation that has committed.
  const once = async (body: (tx: Drafts) => Promise<string>): Promise<string> => {
    const { wiring } = app
    const inTime = (tx: Drafts): Promise<string> => {
      if (Date.now() <= expiresAt) return body(tx)
      throw new RequestError('UNAVAILABLE', `${name} arrived too late to be run safely`, isInDoubt)
    }
    const attempt = wiring.transact(tx =>
      runOnce(tx, wiring.once, scopedKey, () => inTime(tx), keyRetentionMs(app)),
    )
    return wiring.calls.run('once', scopedKey, attempt, { kind: 'transaction' })
  }
  try {
    return await telemetryOf(app.wiring).measure(subject, () =>
      once(tx =>
        invoke(api, 'mutation', request, tx, caller, args =>
          validations.admit(args, { lane, pace: tx.pace }),
        ),
      ),
    )
  } catch (error) {
    const verdict = verdictOf(error, name)
    if (typeof verdict === 'object')
      log.warn('a mutation has failed, and its client will retry it', `${name}: ${errorMessage(error)}`)
    if (verdict !== undefined) return verdict
    const failure = log.failureOf(error, subject)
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

/** Undefined if the mutation itself has failed. */
function verdictOf(error: unknown, name: string): Verdict | undefined {
  if (error instanceof IndefiniteError) return { isInDoubt: true }
  if (error instanceof Unavailable || error instanceof NewerState) return { isInDoubt: false }
  if (!(error instanceof ResultExpired)) return undefined
  const message = `${name} has already run, but its result is no longer stored`
  return encode({ error: { code: 'RESULT_EXPIRED', message, mayHaveTakenEffect: true } })
}
