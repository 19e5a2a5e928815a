/** Defines queues, and the options that place a step in one. */

import { createHash } from 'node:crypto'
import { inspect } from 'node:util'
import { requireKnownOptions } from '@synod/cluster/config/unknown-options.ts'
import type { QueueLimits } from '@synod/cluster/node/admin/saga-messages.ts'
import { usageError } from '@synod/runtime/protocol'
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

/**
 * Defines a queue for the calls of sagas and workflows. It needs no registration. Throws a `TypeError` if the definition is invalid.
 *
 * @example
 * const Mail = queue({ name: 'mail', concurrency: 20, rate: { count: 100, perMs: 60_000 } })
 */
export function queue(definition: QueueDefinition): Queue {
  const { name, concurrency, rate, perKey } = Object(definition) as QueueDefinition
  if (typeof name !== 'string' || !/^[\w.-]{1,63}$/.test(name))
    throw usageError(`the name of a queue is ${inspect(name)}: use 1 to 63 letters, digits, '.', '_' or '-'`)
  const where = `queue ${name}`
  requireKnownOptions(where, definition, ['name', 'concurrency', 'rate', 'perKey'])
  requireKnownOptions(`${where}, rate`, rate, ['count', 'perMs'])
  requireKnownOptions(`${where}, perKey`, perKey, ['concurrency'])
  const numbers = {
    ...(concurrency !== undefined && { concurrency }),
    ...(rate && { 'rate.count': rate.count, 'rate.perMs': rate.perMs }),
    ...(perKey && { 'perKey.concurrency': perKey.concurrency }),
  }
  for (const [option, value] of Object.entries(numbers)) {
    if (!Number.isSafeInteger(value) || value < 1)
      throw usageError(`${where}: ${option} is ${inspect(value)}: use an integer of at least 1`)
  }
  return { name, limits: JSON.parse(JSON.stringify({ concurrency, rate, perKey })) }
}

/** @internal */
export function isQueue(value: unknown): value is Queue {
  return typeof (value as Queue | undefined)?.name === 'string' && typeof (value as Queue).limits === 'object'
}

/** Throws a `TypeError`. The key is hashed, so that the queue's own row names no tenant. @internal */
export function ticketFor(where: string, given: Queue, key: unknown, priority: unknown = 0): Ticket {
  if (!isQueue(given)) throw usageError(`${where}: queue is ${inspect(given)}: use the result of queue()`)
  if (key === undefined ? given.limits.perKey !== undefined : typeof key !== 'string')
    throw usageError(`${where}: queueKey is ${inspect(key)}: queue ${given.name} needs a string`)
  checkPriority(where, priority)
  const digest = typeof key === 'string' ? createHash('sha256').update(key).digest('hex').slice(0, 16) : ''
  return { name: given.name, key: digest, priority: priority + 0 }
}

/** @internal */
export function checkPriority(where: string, priority: unknown): asserts priority is number {
  if (typeof priority !== 'number' || !Number.isInteger(priority) || Math.abs(priority) > maxPriority)
    throw usageError(
      `${where}: priority is ${inspect(priority)}: use an integer from -${maxPriority} to ${maxPriority}`,
    )
}
