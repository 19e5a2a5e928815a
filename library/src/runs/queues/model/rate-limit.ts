/** Rate limits for each key (../SPEC.md, RT1 to RT4). The actor of a key keeps the log of its grants. */
import * as is from '@synod/cluster/config/option-rules.ts'
import { checkDefinition } from '@synod/cluster/config/unknown-options.ts'
import { type Actor, actor, type Context } from '../../../data/model/actors/definition.ts'
import { type QueueLimits, rateRules } from './definition.ts'
import { advance, type RateLog } from './rate-log.ts'

export type Rate = NonNullable<QueueLimits['rate']>

/** The argument of `rateLimit`. */
export interface RateLimitDefinition {
  /** The name of its actor type. */
  readonly name: string
  /** The grants that one key gets in any period. */
  readonly count: number
  /** The length of that period. */
  readonly perMs: number
}

/** The result of `take`. */
export interface RateDecision {
  /** 0 for a grant. Otherwise the time until the key can get one. */
  readonly waitMs: number
}

/** A rate limit, as returned by `rateLimit`. */
export type RateLimit = Actor<{ take(state: object): RateDecision }>

interface RateState {
  log: RateLog
}

const common = {
  alwaysStore: false,
  state: (): RateState => ({ log: [] }),
  timers: { expire: (_: RateState, { deleteActor }: Context): void => deleteActor() },
}

function take(state: RateState, { count, perMs }: Rate, { clock, timer }: Context): RateDecision {
  const now = clock()
  const log = advance(state.log, 0, perMs, now)
  let later = 0
  // After a deployment has lowered the count, several entries may have to expire.
  const blocking = log.findLast(([, grants]) => {
    later += grants
    return later >= count
  })
  if (blocking !== undefined) return { waitMs: Math.ceil(blocking[0] + perMs - now.earliestMs) }
  state.log = advance(log, 1, perMs, now)
  timer('expire', perMs)
  return { waitMs: 0 }
}

/**
 * Defines a limit of `count` grants for each key in any period of `perMs`, across the cluster. List it in `actors`, and pass it to
 * a mutation as `limit`, or call `take`. Throws a `TypeError` if the definition is invalid.
 *
 * @example
 * const Posting = rateLimit({ name: 'posting', count: 10, perMs: 60_000 })
 * const { waitMs } = await app.get(Posting, address).take()
 */
export function rateLimit(definition: RateLimitDefinition): RateLimit {
  checkDefinition('rateLimit', definition ?? null, {
    name: is.required(is.text('the name of an actor type')),
    ...rateRules,
  })
  const { name, count, perMs } = definition
  const on = {
    take: (state: RateState, _: never, context: Context) => take(state, { count, perMs }, context),
  }
  return { type: name, definition: actor({ ...common, type: name, on }).definition, isRateLimit: true }
}

/** @internal */
export const keyRateType = 'synod.rate'

/** [RT4] For the keys of all queues. Each worker passes the rate of its own code. @internal */
export const keyRateActor: Actor<{ take(state: RateState, rate: Rate): RateDecision }> = {
  type: keyRateType,
  isInternal: true,
  definition: actor({ ...common, type: keyRateType, on: { take } }).definition,
}
