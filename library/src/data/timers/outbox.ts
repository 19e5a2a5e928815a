/** [WT8, WT9, OB1] Starts the runs that an actor has requested, and delivers the messages that it has sent. */

import { IndefiniteError, Unavailable } from '@synod/cluster/client/errors.ts'
import { getOrCreate, type Json, usageError } from '@synod/runtime/protocol'
import { storedRequest } from '../../runs/jobs/model/arguments.ts'
import { messageOf } from '../../runs/journal/errors.ts'
import { CallMeter, type FunctionStats } from '../calls/function-stats.ts'
import type { Delivery } from '../calls/timer-backlog.ts'
import type { Actor } from '../model/actors/definition.ts'
import { takeFromOutbox } from '../model/actors/draft.ts'
import type { TimerFailure } from '../model/actors/draft-timers.ts'
import { rowKey } from '../model/actors/keys.ts'
import type { Registry } from '../model/actors/registry.ts'
import { isRow } from '../model/actors/row.ts'
import { type FunctionName, functionName, labelOf } from '../model/function-names.ts'
import { tag } from '../model/values/tags.ts'
import type { Drafts } from '../transactions/drafts.ts'
import { OutboxFull } from './model/agenda.ts'
import { describeRequest, isMessage, type Message, type OutboxRequest } from './model/timers.ts'

export interface OutboxPorts {
  readonly registry: Registry
  readonly stats: FunctionStats | undefined
  /** In Unix milliseconds. */
  wallMs(): number
  nowMs(): number
  /** A linearizable read. Undefined if the row does not exist. */
  read(row: string): Promise<unknown>
  /** [OB4] By row: the drains that senders have started for a full receiver. */
  readonly receiverDrains: Map<string, Promise<unknown>>
  /** [WT20] Runs in `trace`, if given. */
  transaction(
    body: (tx: Drafts) => Promise<void>,
    details: {
      readonly trace: OutboxRequest['trace']
      readonly label: string | undefined
      readonly delivery: Delivery
    },
    sender: Sender,
  ): Promise<void>
}

export interface Sender {
  readonly actor: Actor
  readonly key: string
}

/** Calls wait while a backlog fills the outbox (WT18), so requests share transactions. */
const maxBatchSize = 25
/** A receiver with a full outbox is normal under load. From this age on, its message is logged, and retried with backoff. */
const maxSilentWaitMs = 10_000
/** Enough for all senders that a scheduler fires at a time, if each causes one reply. */
const maxReceiverDrains = 3

/** The identities of indexes are computed once for each definition. */
const outboxes = new WeakMap<Actor, Actor>()

/** The same row, but its timers do not fire, because they may be waiting for the outbox. */
function outboxOf(actor: Actor): Actor {
  // It shares the record of the type, because it stores the migrated state.
  const { type, definition, earlierDefaults } = actor
  return getOrCreate(outboxes, actor, () => ({
    type,
    definition: { ...definition },
    ...(earlierDefaults && { earlierDefaults }),
    isInternal: true,
    isOutbox: true,
  }))
}

/**
 * Resolves to the first failure, and throws if a part of the cluster is unavailable. `requests` may be outdated: an outbox
 * only grows at its end, so they still include all that precede any of them.
 */
export async function drainOutbox(
  ports: OutboxPorts,
  sender: Sender,
  requests: readonly OutboxRequest[],
  drainsLeft: number = maxReceiverDrains,
  outboxLength: number = requests.length,
): Promise<TimerFailure | undefined> {
  let failure: TimerFailure | undefined
  let waiting: TimerFailure | undefined
  let outage: unknown
  /** [OB2] Their later requests must wait. */
  const blocked = new Set<string>()
  const full = new Map<string, OutboxRequest>()
  const targetOf = ({ type, key }: OutboxRequest): string => `${type} ${key}`
  const block = (request: OutboxRequest, error?: unknown): void => {
    blocked.add(targetOf(request))
    if (error !== undefined) failure ??= { timer: describeRequest(request), error, isRequest: true }
  }
  for (const [row = '', imported] of Map.groupBy(requests, ({ importRow }) => importRow))
    if (row !== '' && (await ports.read(row)) !== undefined)
      for (const request of imported) {
        block(request)
        const error = new Unavailable('its import has not finished')
        waiting ??= { timer: describeRequest(request), error, isRequest: true, isExpected: true }
      }
  const batches = batchesOf(sender, requests)
  while (batches.length > 0) {
    const batch = batches.shift()?.filter(request => !blocked.has(targetOf(request))) ?? []
    const [first] = batch
    if (first === undefined) continue
    const startMs = ports.nowMs()
    const delivery: Delivery = { outboxLength, originMs: Math.max(...batch.map(originOf)) }
    try {
      for (const message of await commitBatch(ports, sender, batch, delivery))
        meterOf(ports, message)?.end(ports.nowMs() - startMs)
    } catch (error) {
      const isOutage = error instanceof Unavailable || error instanceof IndefiniteError
      if (batch.length > 1) batches.unshift(...batch.map(request => [request]))
      else if (error instanceof OutboxFull) {
        full.set(targetOf(first), first)
        block(first, drainsLeft === 0 && ports.wallMs() - first.atMs > maxSilentWaitMs ? error : undefined)
      } else if (isOutage && error !== delivery.receiverError) {
        block(first)
        outage ??= error
      } else {
        block(first, error ?? new Error('its method has thrown nothing'))
        if (isMessage(first))
          countFailure(meterOf(ports, first), sender, first, error, ports.nowMs() - startMs)
      }
    }
  }
  if (outage !== undefined) throw outage
  if (full.size === 0 || drainsLeft === 0) return failure ?? waiting
  await Promise.all(Array.from(full.values(), request => drainReceiver(ports, request)))
  const left = requests.filter(request => full.has(targetOf(request)))
  const later = await drainOutbox(ports, sender, left, drainsLeft - 1, outboxLength)
  return failure ?? later ?? waiting
}

/**
 * [OB4] Drains the outbox of a receiver, which would otherwise get its turn only after all senders that wait for it. That drain
 * waits for no other, so cycles cannot deadlock. The scheduler reports its failures.
 */
function drainReceiver(ports: OutboxPorts, { type, key }: OutboxRequest): Promise<unknown> {
  const row = rowKey(type, key)
  const drain = async (): Promise<unknown> => {
    const [actor, stored] = [ports.registry.actors.get(type), await ports.read(row)]
    const outbox = isRow(stored) ? stored.outbox : undefined
    return actor && outbox && drainOutbox(ports, { actor, key }, outbox, 0)
  }
  return getOrCreate(ports.receiverDrains, row, () => drain().finally(() => ports.receiverDrains.delete(row)))
}

/** Resolves to the messages that it has delivered. Another process may have delivered the others. */
async function commitBatch(
  { registry, transaction }: OutboxPorts,
  sender: Sender,
  batch: readonly OutboxRequest[],
  delivery: Delivery,
): Promise<readonly Message[]> {
  const first = batch[0] as OutboxRequest
  // A transaction has one draft of each row.
  const outbox = isToItself(sender, first) ? sender.actor : outboxOf(sender.actor)
  let messages: Message[] = []
  const deliver = async (tx: Drafts, message: Message): Promise<unknown> => {
    const { type, key, method: name, args } = message
    const receiver = registry.actors.get(type)
    if (receiver === undefined) throw usageError(`actor type ${type} is not registered: add it to \`actors\``)
    return tx.call(receiver, key, { name, args, originMs: originOf(message) })
  }
  const body = async (tx: Drafts): Promise<void> => {
    messages = []
    for (const request of batch) {
      const taken = (await tx.call(outbox, sender.key, takeFromOutbox(request))) as OutboxRequest | undefined
      if (taken === undefined) continue
      if (isMessage(taken)) messages.push(taken)
      else {
        const runType = registry.runTypes.get(taken.type)
        if (runType === undefined)
          throw usageError(`run type ${taken.type} is not registered: add it to \`runs\``)
        await tx.run(runType, taken.key, taken.args as never, storedRequest)
      }
    }
    // The rows are read concurrently. The methods of one actor still run in the order of their calls.
    await Promise.all(messages.map(message => deliver(tx, message)))
  }
  const label = isMessage(first) ? labelOf(nameOf(first)) : undefined
  await transaction(body, { trace: first.trace, label, delivery }, sender)
  return messages
}

/** [OB7] Resolves to the message, with tags in its arguments, or to undefined if it is not pending. */
export async function dropMessage(
  tx: Drafts,
  { actor, key }: Sender,
  id: string,
): Promise<Message | undefined> {
  const taken = await tx.call(outboxOf(actor), key, takeFromOutbox({ id }))
  return taken === undefined ? undefined : (tag(taken as Json) as unknown as Message)
}

function originOf({ atMs, originMs = atMs }: OutboxRequest): number {
  return originMs
}

function isToItself({ actor, key }: Sender, request: OutboxRequest): boolean {
  return request.type === actor.type && request.key === key
}

/** Groups consecutive requests of the same span. */
function batchesOf(sender: Sender, requests: readonly OutboxRequest[]): OutboxRequest[][] {
  const batches: OutboxRequest[][] = []
  const kindOf = (request: OutboxRequest): string =>
    `${request.trace?.traceparent} ${isToItself(sender, request)}`
  for (const request of requests) {
    const last = batches.at(-1) ?? []
    if (last[0] !== undefined && last.length < maxBatchSize && kindOf(last[0]) === kindOf(request))
      last.push(request)
    else batches.push([request])
  }
  return batches
}

function nameOf({ type, method }: Message): FunctionName {
  return functionName('message', `${type}.${method}`)
}

function meterOf({ stats }: OutboxPorts, message: Message): CallMeter | undefined {
  return stats && new CallMeter(stats, nameOf(message))
}

/** The Functions page shows the last error, which must tell the operator where the message is. */
function countFailure(
  meter: CallMeter | undefined,
  sender: Sender,
  { id }: Message,
  error: unknown,
  ms: number,
): void {
  const located = new Error(`message ${id} of ${sender.actor.type} ${sender.key}: ${messageOf(error)}`)
  meter?.fail(Object.assign(located, { name: error instanceof Error ? error.name : 'Error' }))
  meter?.end(ms)
}
