/** Operates queues without a deployment (../queues/SPEC.md, QU10 to QU12). */

import { checkDefinition, rejectOptions } from '@synod/cluster/config/unknown-options.ts'
import { usageError } from '@synod/runtime/protocol'
import { actorIn, keyspace } from '../../data/model/actors/keys.ts'
import type { Caller } from '../../data/model/environment.ts'
import type { Transaction } from '../../data/model/transaction.ts'
import { leadingNumber, sortableLength } from '../../data/replica/timer-index.ts'
import { SagaCommandRejected } from '../journal/errors.ts'
import { ticketsOf } from '../journal/lanes.ts'
import { isQueue, type Queue, type QueueLimits, queue, queueLimitRules } from '../queues/model/definition.ts'
import { type QueueSettings, queueRow } from '../queues/model/queue-actor.ts'
import type { QueueStatus, QueueStore } from '../queues/queue-store.ts'
import type { ControlPorts, RunCall } from '../worker/control.ts'
import type { RunName } from '../worker/journal-store.ts'
import { changeChunk } from './model/chunk-actor.ts'
import { chunkKeyIn } from './model/chunks.ts'
import { allOrFirstError, type PurgeOptions, type PurgeResult, purge, purgeRequest } from './purge.ts'

/** The result of `queues.drain`. */
export interface DrainResult {
  /** How many runs it has cancelled. */
  readonly cancelled: number
}

/**
 * Commands take a queue or its name, and outlast deployments. They throw `SagaCommandRejected` for a name that no process
 * has used.
 */
export interface QueueControl {
  /** Resolves to the state of all queues. */
  list(): Promise<readonly QueueStatus[]>
  /** Gives no further slots. Steps that have one continue, and new ones wait. */
  pause(queue: Queue | string): Promise<void>
  /** Ends a pause, including one that `RetryAfter` has requested. */
  resume(queue: Queue | string): Promise<void>
  /** Overrides these limits of the code, and keeps other overrides. With null, the limits of the code apply again. */
  setLimits(queue: Queue | string, limits: QueueLimits | null): Promise<void>
  /** Cancels the runs that are waiting for a slot now. After an error, call it again. */
  drain(queue: Queue | string): Promise<DrainResult>
  /**
   * Deletes the runs that are in the queue now, as `sagas.delete` does, but in batches. It also works while storage is full.
   * After an error, some runs may have been deleted: call it again.
   */
  purge(queue: Queue | string, options?: PurgeOptions): Promise<PurgeResult>
}

export const queueMethods = ['list', 'pause', 'resume', 'setLimits', 'drain', 'purge'] as const

export interface QueueControlPorts extends ControlPorts {
  readonly queues: Pick<QueueStore, 'statuses' | 'missingWorkers' | 'publish' | 'slots'>
  transact<Result>(body: (tx: Transaction) => Promise<Result>): (caller: Caller) => Promise<Result>
}

const drainPageSize = 64

export function queueControl(ports: QueueControlPorts, run: RunCall): QueueControl {
  const configure = async (
    command: string,
    given: Queue | string,
    settings: QueueSettings,
    surplus?: unknown,
  ): Promise<void> => {
    rejectOptions(command, surplus)
    const name = nameOf(given)
    const apply = (): Promise<boolean> =>
      run(
        `queues ${command}`,
        name,
        ports.transact(async tx => (await ports.queues.slots(tx, name)).configure(settings)),
      )
    if (await apply()) return
    // Only a new queue gets the limits of this process, which may be an operator's outdated script.
    if (isQueue(given)) await ports.queues.publish(given)
    if (!isQueue(given) || !(await apply())) throw unknownQueue(name)
  }
  return {
    list: () => run('queues list', '', caller => ports.queues.statuses(caller)),
    pause: (given, surplus?: unknown) => configure('pause', given, { isPaused: true }, surplus),
    resume: (given, surplus?: unknown) => configure('resume', given, { isPaused: false }, surplus),
    async setLimits(given, limits) {
      if (limits === undefined) throw usageError('setLimits needs limits, or null to remove the overrides')
      checkDefinition('setLimits', limits ?? undefined, queueLimitRules)
      await configure('setLimits', given, {
        overrides: limits && queue({ ...limits, name: nameOf(given) }).limits,
      })
    },
    async drain(given, surplus?: unknown) {
      await configure('drain', given, {}, surplus)
      return drain(ports, run, nameOf(given))
    },
    async purge(given, options = {}) {
      const request = purgeRequest(nameOf(given), options)
      const call = <Result>(step: (caller: Caller) => Promise<Result>): Promise<Result> =>
        run('queues purge', request.queue, step)
      const [found] = await call(caller =>
        ports.store.readRows([{ keyspace, key: queueRow(request.queue) }], caller),
      )
      if (!isQueue(given) && found?.version === 0) throw unknownQueue(request.queue)
      return purge(ports, request, call)
    },
  }
}

function unknownQueue(name: string): SagaCommandRejected {
  return new SagaCommandRejected(`there is no queue ${name}; no changes were applied`)
}

/** Throws a `TypeError` if the name is invalid. */
function nameOf(given: Queue | string): string {
  return isQueue(given) ? given.name : queue({ name: given }).name
}

/** It goes from the newest ticket to the oldest, so that it ends although producers keep adding tickets. */
async function drain(ports: QueueControlPorts, run: RunCall, queue: string): Promise<DrainResult> {
  let cancelled = 0
  const points = await run('queues drain', queue, ports.points)
  const cancel = async (position: string): Promise<void> => {
    const body = ports.transact(tx => cancelIfWaiting(ports, tx, queue, position))
    const count = await run('queues drain', queue, body)
    cancelled += count
  }
  const drains = Array.from(points, async ([group, point]) => {
    const ticketsBefore = async (before: string): Promise<readonly string[]> => {
      const query = { type: 'queueTickets', point, queue, before, limit: drainPageSize } as const
      return (await run('queues drain', queue, caller => ports.remote.ask(group, query, caller))).items
    }
    for (let before: string | undefined = '~'; before !== undefined; ) {
      const items: readonly string[] = await ticketsBefore(before)
      const { chunks = [], journals = [] } = Object.groupBy(items, position =>
        chunkKeyIn(position.slice(sortableLength)) === undefined ? 'journals' : 'chunks',
      )
      await allOrFirstError(journals.map(cancel))
      // A single chunk has more jobs than a page has journals.
      for (const position of chunks) await cancel(position)
      before = items.at(-1)
    }
  })
  await allOrFirstError(drains)
  return { cancelled }
}

/** Resolves to the number of cancelled runs. */
async function cancelIfWaiting(
  { journals }: QueueControlPorts,
  tx: Transaction,
  queue: string,
  position: string,
): Promise<number> {
  const cancel = async (name: RunName, id: string): Promise<number> => {
    const event = { type: 'cancel', message: `queue ${queue} was drained`, isAutomatic: true } as const
    return Number((await journals.apply(name, { id, events: [event] }, tx)).isAccepted)
  }
  const row = position.slice(sortableLength)
  const chunkKey = chunkKeyIn(row)
  if (chunkKey !== undefined) {
    const changed = await changeChunk(tx, journals, chunkKey, { promoted: 'waiting' })
    const waiting = changed?.promoted.filter(({ lease }) => lease === undefined) ?? []
    await Promise.all(waiting.map(({ start: { type }, key }) => cancel({ type, key }, key)))
    return waiting.length
  }
  const name = actorIn(row) as RunName
  const journal = await tx.get(journals.actor(name.type), name.key).read()
  const queuedAt = leadingNumber(position)
  const isWaiting =
    journal !== undefined &&
    ticketsOf(journal).some(
      ({ step, ticket, status }) =>
        status === 'waiting' && ticket.name === queue && step.queuedAt === queuedAt,
    )
  return isWaiting ? cancel(name, journal.id) : 0
}
