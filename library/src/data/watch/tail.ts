/**
 * Follows the changes to a range in one group (SPEC.md, WS2). They come from the local replica, and from other members while
 * that replica is absent or behind. Both sources number commits alike, so the first copy of each commit counts.
 */

import { currentContext } from '@synod/cluster/client/async-context.ts'
import { detached } from '@synod/cluster/client/tracing.ts'
import type { NodeId } from '@synod/runtime/protocol'
import type { Group } from '../groups/groups.ts'
import { commitFor, type RangeName, rangeOf } from '../groups/range.ts'
import type { Received, RemoteClient } from '../groups/remote/client.ts'
import { maxQueryWaitMs, type QueryOf, type QueryResponses } from '../groups/remote/protocol.ts'
import type { Change } from '../model/actors/row.ts'
import type { Environment } from '../model/environment.ts'
import type { Commit } from '../replica/change-stream.ts'
import type { LogPosition } from '../replica/cursor.ts'
import type { Freshness, Probe, ReadPoint, Ticket } from './freshness.ts'

export interface TailPorts {
  readonly members: RemoteClient
  readonly environment: Environment
  readonly freshness: Freshness
}

export interface TailListener {
  /** The commit may also have changes outside the range. */
  changed(commit: Commit): void
  /** No member retains the next changes. The tail has stopped. */
  lost(): void
  /** `currentAt` has advanced. */
  confirmed?(): void
}

type Changes = Received<QueryOf<'changes'>>

/** The work between `start` and `stop`. */
interface Run {
  readonly range: RangeName
  readonly has: (change: Change) => boolean
  /** Whether the local change stream will report the next commit. */
  isAttached: boolean
  isPolling: boolean
  isCatchingUp: boolean
  unfollow(): void
}

/** The minimum time between two requests that bring nothing. */
const pauseMs = 100

export class Tail {
  readonly group: Group
  /** The listener has received every change up to here. */
  point: number
  /** The last position with a known history, for cursors. */
  place: LogPosition
  /** The listener has received every change that was acknowledged before this. */
  currentAt: Ticket = 0
  readonly #ports: TailPorts
  readonly #probe: Probe
  readonly #listener: TailListener
  /** A simulated replica runs outside the context that has the virtual clock. */
  readonly #context = detached(currentContext)
  /** Under constant writes, the latest read point may always be ahead. So an earlier one stays until it is reached. */
  #target: ReadPoint | undefined
  #run: Run | undefined

  constructor(ports: TailPorts, group: Group, place: LogPosition, point: number, listener: TailListener) {
    this.#ports = ports
    this.#probe = ports.freshness.probe(group)
    this.#listener = listener
    this.group = group
    this.place = place
    this.point = point
  }

  /** Continues after `point`, in place of any earlier range. */
  start(range: RangeName): void {
    this.stop()
    this.group.changeStream.keepsPreviousRows ||= range.countedTypes !== undefined
    const unfollow = this.group.changeStream.follow({
      changed: commit => run.isAttached && this.#receiveLocal(run, commit),
      skipped: point => {
        if (point <= this.point) return
        run.isAttached = false
        // The replica is in the middle of a command.
        this.#context.runInAsyncScope(() => queueMicrotask(() => this.refresh()))
      },
    })
    const { has } = rangeOf(range)
    const run: Run = { range, has, unfollow, isAttached: false, isPolling: false, isCatchingUp: false }
    this.#run = run
    this.refresh()
  }

  stop(): void {
    this.#run?.unfollow()
    this.#run = undefined
  }

  /** Whether the local replica has exactly the changes that the listener has received. */
  isLocal(): boolean {
    const { changeStream } = this.group
    if (this.#run !== undefined) this.#attach(this.#run)
    return this.#run?.isAttached === true && changeStream.point === this.point && !changeStream.isRebuilding
  }

  /** Chooses the source, and updates `currentAt`. */
  refresh(): void {
    const run = this.#run
    if (run !== undefined) this.#attach(run)
    const { latest } = this.#probe
    const reached = [latest, this.#target].find(target => target !== undefined && target.point <= this.point)
    if (reached !== undefined || this.#target === undefined)
      this.#target = reached === latest ? undefined : latest
    if (reached !== undefined && reached.ticket > this.currentAt) {
      this.currentAt = reached.ticket
      this.#listener.confirmed?.()
    }
    if (run?.isPolling === false && this.#needsPolling(run)) void detached(() => this.#poll(run))
  }

  /** Reaches the latest read point without waiting for the long poll, which only a change in the range ends early. */
  async catchUp(): Promise<void> {
    this.refresh()
    const run = this.#run
    if (run === undefined || run.isCatchingUp) return
    run.isCatchingUp = true
    while (run === this.#run && this.point < (this.#probe.latest?.point ?? 0)) {
      const { point } = this
      await this.#fetch(run, 0, 0)
      if (this.point === point) break
    }
    run.isCatchingUp = false
  }

  /** Requests the changes after `point`. A lagging member cannot hide that the others have discarded them (SPEC.md, WS8). */
  async request(
    range: RangeName,
    waitMs: number,
    prefer: NodeId | undefined,
    turn = 0,
  ): Promise<Changes | undefined> {
    const { point } = this
    const readPoint = this.#probe.latest?.point ?? 0
    let forgotten: Changes | undefined
    const isGood = (response: Changes): boolean => {
      if (response.status === 'forgotten') forgotten = response
      if (response.status !== 'ok') return false
      return response.items.length > 0 || Math.max(point, response.point ?? response.place.point) >= readPoint
    }
    const query = { type: 'changes', range, after: { point, history: undefined }, waitMs } as const
    const last = await this.#ports.members.round(this.group, query, { turn, prefer, isGood })
    return last === undefined || isGood(last) ? last : (forgotten ?? last)
  }

  /** Applies the response to a request for the changes after `point`, or after an earlier position. */
  apply(response: QueryResponses['changes'] | undefined): void {
    if (response?.status === 'forgotten') {
      this.stop()
      this.#listener.lost()
    }
    if (response?.status !== 'ok') return
    for (const commit of response.items) this.#receive(commit, true)
    this.#advance(response.place)
    this.point = Math.max(this.point, response.point ?? 0)
  }

  #attach(run: Run): void {
    const { changeStream, isHere } = this.group
    if (!isHere) {
      run.isAttached = false
      return
    }
    changeStream.notice()
    if (!run.isAttached) {
      const missed =
        changeStream.point <= this.point ? [] : changeStream.after({ point: this.point, history: undefined })
      if (missed === undefined) return
      run.isAttached = true
      for (const commit of missed) this.#receiveLocal(run, commit)
    }
    this.point = Math.max(this.point, changeStream.point)
  }

  #receiveLocal({ range, has }: Run, commit: Commit): void {
    this.#receive(commitFor(range, this.group.changeStream, commit), commit.changes.some(has))
  }

  #receive(commit: Commit, isInRange: boolean): void {
    if (commit.point <= this.point) return
    this.#advance(commit)
    if (isInRange) this.#listener.changed(commit)
  }

  #advance({ point, history }: LogPosition): void {
    this.point = Math.max(this.point, point)
    if (history !== undefined && point > this.place.point) this.place = { point, history }
  }

  #needsPolling(run: Run): boolean {
    return run === this.#run && (!run.isAttached || this.#probe.member !== undefined)
  }

  async #poll(run: Run): Promise<void> {
    const { environment } = this.#ports
    run.isPolling = true
    for (let turn = 0; this.#needsPolling(run); ) {
      const sentMs = environment.nowMs()
      // Without a read point, a member that reports nothing may be partitioned, so the next one is asked.
      turn = (await this.#fetch(run, maxQueryWaitMs, turn)) ? 0 : 1
      if (turn > 0 && environment.nowMs() < sentMs + pauseMs) await environment.sleep(pauseMs)
    }
    run.isPolling = false
  }

  /** Resolves to whether the response had changes. */
  async #fetch(run: Run, waitMs: number, turn: number): Promise<boolean> {
    const { point } = this
    const response = await this.request(run.range, waitMs, this.#probe.member, turn)
    if (run !== this.#run) return false
    if (response?.status === 'ok' || point === this.point) this.apply(response)
    this.refresh()
    return response?.status === 'ok' && response.items.length > 0
  }
}
