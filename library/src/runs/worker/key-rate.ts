/** [RT4] Charges the call of a queued step to the rate limit of its key. */
import type { Saga, Step, StepContext } from '../journal/definition.ts'
import { messageOf } from '../journal/errors.ts'
import type { Ticket } from '../journal/journal.ts'
import type { Queue } from '../queues/model/definition.ts'
import type { Rate, RateDecision } from '../queues/model/rate-limit.ts'
import { Postponed } from './running-call.ts'

export type TakeKeyRate = (key: string, rate: Rate) => Promise<RateDecision>
type Call = (context: StepContext) => unknown

/** Such a job needs an ordinary worker. */
export function hasKeyRate({ steps, specs: [spec] }: Saga): boolean {
  return (steps[spec?.name ?? ''] as Step | undefined)?.queue?.limits.perKey?.rate !== undefined
}

/** The result throws `Postponed` unless it calls `call`. */
export function withKeyRate(call: Call, take: TakeKeyRate, queue?: Queue, ticket?: Ticket): Call {
  const rate = queue?.limits.perKey?.rate
  if (queue === undefined || rate === undefined) return call
  return async context => {
    const { waitMs } = await take(`${queue.name}:${ticket?.key ?? ''}`, rate).catch((error: unknown) => {
      throw new Postponed(`the rate limit of its key is unavailable: ${messageOf(error)}`)
    })
    if (waitMs > 0) throw new Postponed(`its key is at the rate limit of queue ${queue.name}`, { waitMs })
    if (context.signal.aborted) throw new Postponed(messageOf(context.signal.reason))
    return call(context)
  }
}
