/** [CN6] Passes due timers and sagas from the leader of a group to the clients that have their code. */
import { heapSizeOf } from '@synod/actors'
import type { Log } from '../../node/logging/log.ts'
import type { TimerFailure } from '../model/actors/draft.ts'
import { actorIn } from '../model/actors/keys.ts'
import type { Change } from '../model/actors/row.ts'
import type { Environment } from '../model/environment.ts'
import { messageOf } from '../model/sagas/errors.ts'
import type { ChangeFeed } from '../replica/change-feed.ts'
import type { Group } from './groups.ts'
import type { RemoteClient } from './remote/client.ts'
import type { WorkQuery, WorkResponse } from './remote/client-protocol.ts'
import { maxQueryWaitMs } from './remote/protocol.ts'

export const workLimits = {
  /** Per group and type. The timer scheduler offers further rows again later. */
  offers: 10_000,
  types: 10_000,
  /** Rows in one response. */
  batch: 32,
  /** [BW1] Their heap size. The last row of each type may exceed it. */
  batchBytes: 2 << 20,
  /** A client takes no work while it has this many sagas in progress. */
  activeSagas: 1_000,
} as const

/** A type has a worker for this long after its latest poll. */
const presenceMs = 10_000
const announceMs = 3_000
/** Before a row that has not changed is sent again. */
const resendMs = { first: 1_000, max: 16_000 } as const
const pollPauseMs = 100

interface Queue {
  polledMs: number
  readonly rows: Set<string>
  readonly sent: Map<string, { readonly version: number; readonly count: number; readonly resendAt: number }>
  readonly polls: Set<() => void>
}

/** The offers of one group on a member. */
export class WorkOffers {
  readonly #feed: Pick<ChangeFeed, 'kept'>
  readonly #environment: Environment
  /** By type, for the types that clients poll. */
  readonly #queues = new Map<string, Queue>()

  constructor(feed: Pick<ChangeFeed, 'kept'>, environment: Environment) {
    this.#feed = feed
    this.#environment = environment
  }

  /** Returns whether a client polls for the type. */
  offer(type: string, row: string): boolean {
    const queue = this.#queues.get(type)
    if (queue === undefined) return false
    const sent = queue.sent.get(row)
    if (sent !== undefined && sent.version !== this.#feed.kept(row)?.version) queue.sent.delete(row)
    else if (sent !== undefined && this.#environment.nowMs() < sent.resendAt) return true
    if (queue.rows.size < workLimits.offers) queue.rows.add(row)
    const polls = [...queue.polls]
    // At random, so that a client with outdated code does not receive every repetition.
    polls[Math.floor(this.#environment.random() * polls.length)]?.()
    return true
  }

  /** Whether the row waits for a poll. */
  has(type: string, row: string): boolean {
    return this.#queues.get(type)?.rows.has(row) === true
  }

  announce(types: readonly string[]): void {
    for (const type of types) this.#queueOf(type)
  }

  async poll({ types, limit }: WorkQuery): Promise<WorkResponse> {
    const queues = types.flatMap(type => this.#queueOf(type) ?? [])
    if (queues.every(({ rows }) => rows.size === 0)) {
      const { promise, resolve } = Promise.withResolvers<void>()
      for (const { polls } of queues) polls.add(resolve)
      await promise.finally(this.#environment.schedule(maxQueryWaitMs, resolve))
      for (const { polls } of queues) polls.delete(resolve)
    }
    const waiting = queues.filter(({ rows }) => rows.size > 0)
    const share = Math.ceil(Math.min(limit, workLimits.batch) / waiting.length)
    return {
      items: waiting.flatMap(queue => this.#take(queue, share, workLimits.batchBytes / waiting.length)),
    }
  }

  /** [CN8] Forgets the types whose clients have gone. */
  expire(): void {
    const sinceMs = this.#environment.nowMs() - presenceMs
    for (const [type, { polledMs }] of this.#queues) if (polledMs < sinceMs) this.#queues.delete(type)
  }

  #queueOf(type: string): Queue | undefined {
    if (!this.#queues.has(type) && this.#queues.size >= workLimits.types) return undefined
    const queue: Queue = this.#queues.get(type) ?? {
      polledMs: 0,
      rows: new Set(),
      sent: new Map(),
      polls: new Set(),
    }
    queue.polledMs = this.#environment.nowMs()
    this.#queues.set(type, queue)
    return queue
  }

  #take({ rows, sent }: Queue, limit: number, maxBytes: number): Change[] {
    let bytes = 0
    const items: Change[] = []
    if (sent.size >= workLimits.offers) sent.clear()
    for (const row of rows) {
      if (!(items.length < limit) || bytes >= maxBytes) break
      rows.delete(row)
      const { row: kept, version = 0 } = this.#feed.kept(row) ?? {}
      if (kept === undefined) continue
      const count = sent.get(row)?.count ?? 0
      const resendAt = this.#environment.nowMs() + Math.min(resendMs.first * 2 ** count, resendMs.max)
      sent.set(row, { version, count: count + 1, resendAt })
      bytes += heapSizeOf(kept)
      items.push({ row, kept })
    }
    return items
  }
}

export interface WorkPollPorts {
  readonly remote: RemoteClient
  readonly environment: Environment
  readonly log: Log
  types(): readonly string[]
  activeSagas(): number
  fire(change: Change): Promise<TimerFailure | undefined>
}

/** The worker's side. Runs until the application ends or has no types, and never rejects. */
export async function pollForWork(group: Group, ports: WorkPollPorts): Promise<void> {
  const { remote, environment, log } = ports
  let hasEnded = false
  const ended = (): void => {
    hasEnded = true
  }
  const unfollow = group.feed.follow({ changed() {}, skipped() {}, ended })
  const fire = async (change: Change): Promise<void> => {
    const failure = await ports.fire(change).catch((error: unknown) => ({ error }))
    if (failure === undefined || hasEnded) return
    const { type, key } = actorIn(change.row) ?? {}
    log('warn', `a timer of ${type} ${key} failed and will be retried: ${messageOf(failure.error)}`, {
      actor: type,
      key,
    })
  }
  for (let announceAt = environment.nowMs(); !hasEnded; ) {
    const types = ports.types()
    if (types.length === 0) return unfollow()
    if (environment.nowMs() >= announceAt) {
      announceAt = environment.nowMs() + announceMs
      void remote.round(group, { type: 'work', types, limit: 0 })
    }
    const limit = Math.max(0, workLimits.activeSagas - ports.activeSagas())
    const work = limit === 0 ? undefined : await remote.round(group, { type: 'work', types, limit })
    if (hasEnded) return
    await (work === undefined ? environment.sleep(pollPauseMs) : Promise.all(work.items.map(fire)))
  }
}
