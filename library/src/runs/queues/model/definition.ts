/** Defines queues, and the options that place a step in one. */

import { createHash } from 'node:crypto'
import * as is from '@synod/cluster/config/option-rules.ts'
import {
  checkDefinition,
  checkValue,
  invalidOption,
  type OptionRules,
} from '@synod/cluster/config/unknown-options.ts'
import type { QueueLimits } from '@synod/cluster/node/admin/saga-messages.ts'
import type { Ticket } from '../../journal/journal.ts'

export type { QueueLimits }

/** The argument of `queue`. */
export interface QueueDefinition extends QueueLimits {
  /** 1 to 63 letters, digits, `.`, `_` or `-`. Queues with the same name are one queue. */
  readonly name: string
}

/** A queue, as returned by `queue`. */
export interface Queue {
  /** The name of the queue. */
  readonly name: string
  /** Its limits in this process's code. */
  readonly limits: QueueLimits
}

export const maxPriority = 100
/** @internal */
export const priorityRule = { ...is.integer(-maxPriority, maxPriority), isNumeric: false }
/** @internal */
export const queueRule = is.rule('the result of queue()', isQueue)
/** @internal */
export const rateRules = { count: is.required(is.count), perMs: is.required(is.count) }
/** The limits that an operator can override. @internal */
export const queueLimitRules: OptionRules<QueueLimits> = {
  concurrency: is.count,
  rate: is.object(rateRules),
  perKey: is.object({ concurrency: is.required(is.count) }),
}
const nameRule = is.text("1 to 63 letters, digits, '.', '_' or '-'", /^[\w.-]{1,63}$/)

/**
 * Defines a queue for the calls of sagas and workflows. It needs no registration. Throws a `TypeError` if the definition is invalid.
 *
 * @example
 * const Mail = queue({ name: 'mail', concurrency: 20, rate: { count: 100, perMs: 60_000 } })
 */
export function queue(definition: QueueDefinition): Queue {
  const { name, concurrency, rate, perKey } = Object(definition) as QueueDefinition
  checkValue('the name of a queue', name, nameRule)
  checkDefinition(`queue ${name}`, definition, {
    name: true,
    ...queueLimitRules,
    // [RT4] Without a concurrency, all waiting steps of a key would poll.
    perKey: is.object({ concurrency: is.required(is.count), rate: is.object(rateRules) }),
  })
  return { name, limits: JSON.parse(JSON.stringify({ concurrency, rate, perKey })) }
}

/** @internal */
export function isQueue(value: unknown): value is Queue {
  return typeof (value as Queue | undefined)?.name === 'string' && typeof (value as Queue).limits === 'object'
}

/** Throws a `TypeError`. The key is hashed, so that the queue's own row names no tenant. @internal */
export function ticketFor(where: string, given: Queue, key: unknown, priority: unknown = 0): Ticket {
  checkValue(`${where}: queue`, given, queueRule)
  if (key === undefined ? given.limits.perKey !== undefined : typeof key !== 'string')
    throw invalidOption(`${where}: queueKey`, key, `queue ${given.name} needs a string`)
  checkValue(`${where}: priority`, priority, priorityRule)
  const digest = typeof key === 'string' ? createHash('sha256').update(key).digest('hex').slice(0, 16) : ''
  return { name: given.name, key: digest, priority: Number(priority) + 0 }
}
