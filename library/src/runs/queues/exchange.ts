/**
 * Exchanges the free slots that workers report in their polls for the waiting steps of queues. It runs on the leader of a group,
 * and decides when to admit. admission.ts decides what to admit.
 */
import type { Log } from '@synod/cluster/node/logging/log.ts'
import type { Group, Groups } from '../../data/groups/groups.ts'
import type { WorkItem, WorkQuery, WorkResponse } from '../../data/groups/remote/client-protocol.ts'
import { treeIn } from '../../data/model/actors/row.ts'
import type { Caller, Environment } from '../../data/model/environment.ts'
import { tryRead } from '../../data/replica/try-read.ts'
import { argsIn, chunkArgsRow, chunkIn, chunkKeyIn } from '../jobs/model/chunks.ts'
import { messageOf } from '../journal/errors.ts'
import { allSteps, runLimits } from '../journal/journal.ts'
import { currentJournalIn } from '../journal/journal-format.ts'
import { codeOf, codeText } from '../journal/lanes.ts'
import { shortJournalIn } from '../journal/short-journal.ts'
import { isCompensationLane } from './abandoned-compensations.ts'
import { idleMs } from './idle-slots.ts'
import { withinBytes } from './model/bounded-list.ts'
import type { Grant, GrantedRow } from './model/grants.ts'
import { queueIn, queueType, slotsRow, stateIn } from './model/queue-actor.ts'
import { OutcomeReports } from './outcome-reports.ts'
import type { QueueStore, Workers } from './queue-store.ts'
import { freeSlotsIn, type Poll, unreceived, WorkerPolls } from './worker-polls.ts'

export interface ExchangePorts {
  readonly group: Group
  readonly groups: Groups
  readonly queues: Pick<QueueStore, 'exchange'>
  readonly environment: Environment
  readonly log: Log
  isActive(): boolean
  /** Asks the members that run this type to poll. */
  summon(type: string): void
  call<Result>(body: (caller: Caller) => Promise<Result>): Promise<Result>
}

/** What the leader remembers of a queue between admissions. */
interface Tracked {
  /** Whether the queue has changed since its admission began. Undefined while none is in progress. */
  hasChanged?: boolean | undefined
  /** Its steps in progress. The journal of a workflow forgets a ticket when its slot becomes free. */
  held: number
  /** The lanes that wait for a worker's slot, with the absence of those that have no worker at all. */
  starved: Map<string, Absence | undefined>
  /** The lanes of its waiting steps in all groups, as of the latest admission. */
  waitingLanes: readonly string[]
  /** When its latest admission began. */
  checkedMs?: number
  /** When this leader first saw each grant, by its sequence number. */
  seenMs: Map<number, number>
  readonly reports: OutcomeReports
  onPoll?: (() => void) | undefined
}

interface Absence {
  readonly sinceMs: number
  /** When to warn or to park. */
  readonly dueMs: number
}

const retryMs = { first: 5, max: 5_000 } as const
/** While the workers have this many steps to claim, a delay makes the next admission larger and leaves none idle. */
const batching = { minUnclaimed: 32, delayMs: 20 } as const
/** How long an admission waits for the workers of the previous one to report their free slots again. */
const receiptTimeoutMs = 100
const warnIntervalMs = 600_000
/** After a longer gap between admissions, this process was suspended, and could not have received polls. */
const maxGapMs = 15_000

export class QueueExchange {
  readonly #ports: ExchangePorts
  readonly #polls = new WorkerPolls()
  readonly #queues = new Map<string, Tracked>()
  #isComparing = false
  #hasEnded = false

  constructor(ports: ExchangePorts) {
    this.#ports = ports
    ports.group.changeStream.follow({
      changed: ({ changes }) => {
        const { leads } = ports.group.replica
        for (const { row, kept } of changes) {
          const name = row.startsWith(queueType) ? queueIn(row) : chunkIn(kept)?.start.step.queue.name
          if (name !== undefined) this.request(name)
          if (!leads) continue
          const short = shortJournalIn(treeIn(kept))
          if (short?.queue) this.request(short.queue)
          const journal = short ? undefined : currentJournalIn(kept, head => head.mayUseQueue)
          if (journal === undefined) continue
          for (const { queue, queuedAt } of allSteps(journal))
            if (queue !== undefined && queuedAt !== undefined) this.request(queue.name)
          if (journal.workflow !== undefined && this.#queues.size > 0) void this.#compareHeld()
        }
      },
      ended: () => {
        this.#hasEnded = true
      },
    })
  }

  /** Call it about once a second. It covers a change of leader, lost notifications, and the expiry of grants. */
  tick(): void {
    const { group, environment, isActive } = this.#ports
    this.#polls.expire(environment.nowMs())
    if (isActive()) for (const queue of group.changeStream.runs?.queues() ?? []) this.request(queue)
    else
      for (const [queue, { hasChanged }] of this.#queues)
        if (hasChanged === undefined) this.#queues.delete(queue)
  }

  /** Starts an admission, or another one after the one in progress. */
  request(queue: string): void {
    const known = this.#queues.get(queue)
    if (known?.hasChanged !== undefined) known.hasChanged = true
    else if (this.#ports.isActive())
      void this.#run(
        queue,
        known ?? {
          held: 0,
          starved: new Map(),
          waitingLanes: [],
          seenMs: new Map(),
          reports: new OutcomeReports(),
        },
      )
  }

  onPoll(poll: Poll): void {
    this.#polls.record(poll, this.#ports.environment.nowMs())
    for (const [queue, { starved, onPoll }] of this.#queues) {
      onPoll?.()
      if ([...starved.keys()].some(lane => freeSlotsIn(poll, lane))) this.request(queue)
    }
  }

  hasWorker(lane: string): boolean {
    return this.#polls.hasWorker(lane)
  }

  waitingLanes(queue: string): readonly string[] {
    return this.#queues.get(queue)?.waitingLanes ?? []
  }

  /** [JB74] Resolves after the commit that has recorded the outcomes, and may have granted their slots again. */
  complete({ queue, outcomes }: NonNullable<WorkQuery['completed']>): Promise<(readonly number[])[]> {
    this.request(queue)
    const tracked = this.#queues.get(queue)
    return tracked?.hasChanged === undefined ? Promise.resolve([]) : tracked.reports.add(outcomes)
  }

  /** The worker reads those rows itself of which this process has no replica. */
  grantsFor(poll: Poll): Required<Pick<WorkResponse, 'items' | 'grants'>> {
    const grants = [...this.#queues.keys()].flatMap(queue =>
      unreceived(poll, queue, this.#grantsOf(queue)).map(grant => ({ queue, grant })),
    )
    return { grants, items: grants.flatMap(({ grant }) => grant.rows.flatMap(row => this.#itemsOf(row))) }
  }

  /** Of the arguments of a chunk, a worker gets only those of its own jobs. */
  #itemsOf([row, , positions = []]: GrantedRow): WorkItem[] {
    const { changeStream } = this.#ports.groups.of(row)
    const found = changeStream.stored(row)
    if (found?.row === undefined) return []
    const item = { row, kept: found.row, grantedVersion: found.version }
    const chunkKey = chunkKeyIn(row)
    if (chunkKey === undefined) return [item]
    const all = argsIn(changeStream.stored(chunkArgsRow(chunkKey))?.row)
    const args = positions.map(position => all[position] ?? '')
    return [{ ...item, args }]
  }

  #grantsOf(queue: string): readonly Grant[] {
    return stateIn(this.#ports.group.changeStream.stored(slotsRow(queue))?.row)?.grants ?? []
  }

  async #compareHeld(): Promise<void> {
    if (this.#isComparing) return
    this.#isComparing = true
    // The index reflects a command only after the turn.
    await undefined
    this.#isComparing = false
    for (const [queue, { held }] of this.#queues) if (this.#heldIn(queue) !== held) this.request(queue)
  }

  #heldIn(queue: string): number {
    return this.#count(queue, 'admitted') + this.#count(queue, 'running') + this.#count(queue, 'paused')
  }

  #count(queue: string, status: 'admitted' | 'running' | 'paused'): number {
    return tryRead(() => this.#ports.group.changeStream.runs?.count(queue, status)) ?? 0
  }

  async #run(queue: string, tracked: Tracked): Promise<void> {
    const { environment, isActive } = this.#ports
    this.#queues.set(queue, tracked)
    tracked.hasChanged = true
    await undefined
    for (let failures = 0; tracked.hasChanged && isActive() && !this.#hasEnded; ) {
      tracked.hasChanged = false
      failures = (await this.#admit(queue, tracked)) ? 0 : failures + 1
      tracked.hasChanged ||= !tracked.reports.isEmpty
      if (failures === 0) continue
      tracked.hasChanged = true
      await environment.sleep(
        Math.min(retryMs.first * 2 ** failures, retryMs.max) * (0.5 + environment.random() / 2),
      )
    }
    tracked.hasChanged = undefined
    tracked.reports.rejectAll()
    if (tracked.held + tracked.waitingLanes.length + this.#grantsOf(queue).length === 0)
      this.#queues.delete(queue)
  }

  /** Resolves to false if it must be retried. */
  async #admit(queue: string, tracked: Tracked): Promise<boolean> {
    const { group, queues, environment, log, call } = this.#ports
    const nowMs = environment.nowMs()
    if (nowMs > (tracked.checkedMs ?? nowMs) + maxGapMs) tracked.starved.clear()
    tracked.checkedMs = nowMs
    tracked.held = this.#heldIn(queue)
    tracked.seenMs = new Map(
      this.#grantsOf(queue).map(({ sequence }) => [sequence, tracked.seenMs.get(sequence) ?? nowMs]),
    )
    const waitingLanes: string[] = []
    const workers = this.#workers(queue, tracked, waitingLanes)
    const result = await call(caller => queues.exchange(queue, group, workers, caller)).catch(
      (error: unknown) => {
        tracked.reports.rejectAll()
        if (!this.#hasEnded)
          log('warn', `queue ${queue} could not admit steps, and will retry: ${messageOf(error)}`, { queue })
        return undefined
      },
    )
    if (result === undefined) return false
    tracked.reports.resolve(result.recorded)
    tracked.waitingLanes = waitingLanes
    if (result.grants.length > 0) await this.#deliver(queue, tracked, result.grants)
    if (this.#count(queue, 'admitted') >= batching.minUnclaimed) await environment.sleep(batching.delayMs)
    return true
  }

  /** Without the wait, these workers would seem to have no free slots, and lower priorities of other workers would overtake. */
  async #deliver(queue: string, tracked: Tracked, grants: readonly Grant[]): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    const cancel = this.#ports.environment.schedule(receiptTimeoutMs, resolve)
    tracked.onPoll = () => {
      if (grants.every(grant => this.#polls.isReceived(queue, grant))) resolve()
    }
    tracked.onPoll()
    this.#ports.group.offers.wake()
    await promise
    tracked.onPoll = undefined
    cancel()
  }

  #workers(queue: string, tracked: Tracked, waitingLanes: string[]): Workers {
    const { environment, summon } = this.#ports
    const earlier = tracked.starved
    const { arrivals } = this.#polls
    tracked.starved = new Map()
    return {
      demand: (lane, ready, state) => {
        summon(lane.slice(0, lane.indexOf(' ')))
        waitingLanes.push(lane)
        const free = this.#polls.demand(queue, lane, state)
        if (free === undefined) tracked.starved.set(lane, this.#warnIfDue(queue, lane, earlier.get(lane)))
        else if (free <= ready) tracked.starved.set(lane, undefined)
        if (this.#polls.arrivals === arrivals) return (free ?? 0) - ready
        // The new worker may have published other limits since this admission read them (QU6).
        tracked.hasChanged = true
        return 0
      },
      abandoned: () =>
        [...tracked.starved].flatMap(([lane, absence]) =>
          isCompensationLane(lane) && absence && environment.nowMs() >= absence.dueMs ? lane : [],
        ),
      unserved: recorded =>
        withinBytes(
          [...tracked.starved]
            .flatMap(([lane, absence]) =>
              absence && (recorded.includes(lane) || environment.nowMs() >= absence.sinceMs + idleMs)
                ? lane
                : [],
            )
            .sort(),
        ),
      onWaitingLanes: lanes => void waitingLanes.push(...lanes),
      grantees: state => this.#polls.grantees(queue, state, environment.nowMs()),
      outcomes: () => tracked.reports.begin(),
      isSettled: grant =>
        this.#polls.isReceived(queue, grant) ||
        environment.nowMs() >=
          (tracked.seenMs.get(grant.sequence) ?? Number.POSITIVE_INFINITY) + grant.durationMs,
    }
  }

  /** Returns the absence with the time of the next warning. */
  #warnIfDue(queue: string, lane: string, absence: Absence | undefined): Absence {
    const nowMs = this.#ports.environment.nowMs()
    if (absence === undefined) return { sinceMs: nowMs, dueMs: nowMs + runLimits.definitionWaitMs }
    // Compensations are parked instead, which reports each of them.
    if (nowMs < absence.dueMs || isCompensationLane(lane)) return absence
    const { type } = codeOf(lane)
    const text = `runs of ${type} are waiting in queue ${queue}, but no worker defines ${codeText(lane)} of that type`
    this.#ports.log('warn', `${text}: deploy such a worker, or cancel the runs`, { queue, saga: type })
    return { ...absence, dueMs: nowMs + warnIntervalMs }
  }
}
