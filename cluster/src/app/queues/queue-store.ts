/** Reads and updates the queues of an application, across its groups. */
import { catchUp, type Points } from '../groups/catch-up.ts'
import type { Group, Groups } from '../groups/groups.ts'
import type { RemoteClient } from '../groups/remote/client.ts'
import { actorIn, keyspace } from '../model/actors/keys.ts'
import { isRow, type Row } from '../model/actors/row.ts'
import type { Caller } from '../model/environment.ts'
import type { Queue, QueueLimits } from '../model/queues/definition.ts'
import { limitsOf, type QueueState, queueActor, queueKey, queueRow } from '../model/queues/queue-actor.ts'
import { Fenced } from '../model/sagas/errors.ts'
import type { JournalActor } from '../model/sagas/journal-actor.ts'
import type { Transaction } from '../model/transaction.ts'
import type { QueueCounts } from '../replica/run-index.ts'
import type { Store } from '../store/store.ts'
import { type Admission, planAdmission, type TicketSource } from './admission.ts'

/** The state of a queue in the whole cluster. */
export interface QueueStatus {
  /** The name of the queue. */
  readonly name: string
  /** The limits that are in effect. */
  readonly limits: QueueLimits
  /** Those among them that `setLimits` has set. */
  readonly overrides?: QueueLimits
  /** Present after `pause`. */
  readonly isPaused?: true
  /** The end of a pause that `RetryAfter` has requested, in Unix milliseconds. */
  readonly throttledUntil?: number
  /** The steps that wait for a slot. */
  readonly depth: number
  /** The steps that have a slot, and wait for a worker. */
  readonly ready: number
  /** The attempts in progress. */
  readonly running: number
  /** The steps that wait for a retry, or are parked. */
  readonly paused: number
  /** How long the oldest step has waited for a slot; 0 if none waits. */
  readonly oldestAgeMs: number
  /** How many attempts have been given a slot so far. */
  readonly admitted: number
}

export interface QueueStorePorts {
  readonly store: Store
  readonly groups: Groups
  readonly remote: RemoteClient
  journals(type: string): JournalActor
  /** Calls the row of a queue, also from within a transaction. */
  publish(key: string, limits: QueueLimits): Promise<void>
  transact(body: (tx: Transaction) => Promise<void>, caller: Caller): Promise<void>
}

/** [QU6] */
const publishIntervalMs = 60_000
const pagePauseMs = 10

export class QueueStore {
  readonly #ports: QueueStorePorts
  /** By name and limits. `pending` is undefined once they are stored. */
  readonly #published = new Map<string, { readonly atMs: number; pending: Promise<void> | undefined }>()

  constructor(ports: QueueStorePorts) {
    this.#ports = ports
  }

  /** [QU6] Undefined if the limits were published recently. */
  publish({ name, limits }: Queue): Promise<void> | undefined {
    const nowMs = this.#ports.store.environment.nowMs()
    const id = name + JSON.stringify(limits)
    const known = this.#published.get(id)
    if (known !== undefined && nowMs < known.atMs + publishIntervalMs) return known.pending
    for (const [other, { atMs }] of this.#published)
      if (nowMs >= atMs + publishIntervalMs) this.#published.delete(other)
    const pending = this.#ports.publish(queueKey(name), limits).then(
      () => void this.#published.set(id, { atMs: nowMs, pending: undefined }),
      (error: unknown) => {
        this.#published.delete(id)
        throw error
      },
    )
    this.#published.set(id, { atMs: nowMs, pending })
    return pending
  }

  /** [QU1] One admission. Resolves to false if another dispatcher or a journal changed first. */
  async admit(name: string, caller: Caller): Promise<boolean> {
    const { store, groups, transact } = this.#ports
    const key = queueRow(name)
    const home = groups.of(key)
    const isLocal = groups.all.length === 1 && home.isHere
    const [found] = isLocal ? [home.feed.found(key)] : await store.readRows([{ keyspace, key }], caller)
    const row: unknown = found?.value
    if (!isRow(row)) return true
    let points: Points = isLocal
      ? new Map([[home, found?.version ?? 0]])
      : await catchUp(store, groups, caller)
    await home.timeFor(undefined, caller)
    const advance = async (): Promise<void> => {
      points = await catchUp(store, groups, caller)
    }
    const admission = await planAdmission(stateOf(row), row.timers !== undefined, {
      sources: Array.from(points.keys(), group =>
        this.#source(group, () => points.get(group) as number, name, caller),
      ),
      catchUp: points.size > 1 ? advance : undefined,
      now: home.now,
      pause: () => store.environment.sleep(pagePauseMs),
    })
    try {
      if (admission !== undefined) await transact(tx => this.#apply(tx, name, admission), caller)
      return true
    } catch (error) {
      if (error instanceof Fenced) return false
      throw error
    }
  }

  async #apply(tx: Transaction, name: string, { steps, update }: Admission): Promise<void> {
    const applied = await Promise.all([
      tx.get(queueActor, queueKey(name)).update(update),
      ...steps.map(({ row, queuedAt }) => {
        const { type = '', key = '' } = actorIn(row) ?? {}
        return tx.get(this.#ports.journals(type), key).admit(queuedAt)
      }),
    ])
    if (applied.includes(false)) throw new Fenced('the queue changed during this admission')
  }

  #source(group: Group, point: () => number, queue: string, caller: Caller): TicketSource {
    const { remote } = this.#ports
    return {
      counts: async () =>
        (
          await remote.ask(
            group,
            { type: 'queueCounts', point: point(), queues: [queue], withAge: false },
            caller,
          )
        ).items[0] as QueueCounts,
      flows: async (from, to, limit) =>
        (await remote.ask(group, { type: 'queueFlows', point: point(), queue, from, to, limit }, caller))
          .items,
      heads: async (flows, depth, perKey) =>
        (await remote.ask(group, { type: 'queueHeads', point: point(), queue, flows, depth, perKey }, caller))
          .items,
    }
  }

  /** All queues that were ever used, by name. */
  async statuses(points: Points, caller: Caller): Promise<QueueStatus[]> {
    const { store, groups, remote } = this.#ports
    const prefix = queueRow('')
    const home = groups.of(prefix)
    const statuses: QueueStatus[] = []
    for (let [after, more] = [undefined as string | undefined, true]; more; ) {
      const page = await store.scan(prefix, after, caller)
      const queues = page.entries.map(({ key }) => key.slice(prefix.length))
      const responses = await Promise.all(
        Array.from(points, ([group, point]) =>
          remote.ask(group, { type: 'queueCounts', point, queues, withAge: true }, caller),
        ),
      )
      await home.timeFor(undefined, caller)
      for (const [at, { value }] of page.entries.entries()) {
        const counts = responses.map(({ items }) => items[at] as QueueCounts)
        if (isRow(value))
          statuses.push(queueStatus(queues[at] as string, stateOf(value), counts, home.now().wallMs))
      }
      after = page.entries.at(-1)?.key
      more = page.more
    }
    return statuses
  }
}

export function stateOf(row: Row): QueueState {
  return row.state as unknown as QueueState
}

function queueStatus(
  name: string,
  state: QueueState,
  counts: readonly QueueCounts[],
  wallMs: number,
): QueueStatus {
  const total = (status: 'waiting' | 'admitted' | 'running' | 'paused'): number =>
    counts.reduce((sum, one) => sum + one[status], 0)
  const { admitted, overrides, isPaused, throttledUntilMs = 0 } = state
  const oldestAgeMs = Math.round(
    Math.max(0, ...counts.map(({ oldestMs }) => (oldestMs === null ? 0 : wallMs - oldestMs))),
  )
  return {
    name,
    limits: structuredClone(limitsOf(state)),
    ...(overrides && { overrides: structuredClone(overrides) }),
    ...(isPaused && { isPaused }),
    ...(throttledUntilMs > 0 && throttledUntilMs > wallMs && { throttledUntil: throttledUntilMs }),
    depth: total('waiting'),
    ready: total('admitted'),
    running: total('running'),
    paused: total('paused'),
    oldestAgeMs,
    admitted,
  }
}
