/**
 * Fires the timers of a group's actors that nobody calls. Each member knows them all, and the one whose replica leads
 * fires them. A timer is part of its actor's row, so it fires once, whoever tries.
 */
import { type Due, DueHeap } from '@synod/runtime/host'
import type { Outside } from '../environment.ts'
import type { Change, ChangeFeed } from '../watch/change-feed.ts'
import { firstDue } from './row.ts'

interface Waiting extends Due {
  readonly row: string
  dueMs: number
}

const longestSleepMs = 1_000
/** How often the cluster's time is written down while timers wait. A restart of all processes costs them no more. */
const writtenMs = 5_000
/** From then on, any process fires it: the code of the leading one may not know the type yet. */
const lateMs = 10_000
/** When to look again after a timer that another process should fire, or that could not be fired. */
const againMs = 500

export interface TimerSchedulerPorts {
  readonly feed: ChangeFeed
  readonly outside: Outside
  /** The clock of the group. */
  clusterMs(): number
  leads(): boolean
  /** Lets the timers of an actor fire that are due. */
  fire(row: string): Promise<unknown>
  /** Writes the cluster's time down, as every change does. */
  writeTime(): Promise<unknown>
  /** Called at least once a second. */
  readonly look?: (() => void) | undefined
}

export class TimerScheduler {
  readonly #ports: TimerSchedulerPorts
  readonly #heap = new DueHeap<Waiting>()
  readonly #waiting = new Map<string, Waiting>()
  #isOver = false
  /** Ends the pause until the next timer, because another one is due before. */
  #wake: () => void = () => undefined
  #wakeMs = Number.POSITIVE_INFINITY
  #writtenMs = Number.NEGATIVE_INFINITY

  constructor(ports: TimerSchedulerPorts) {
    this.#ports = ports
    ports.feed.follow({
      changed: ({ changes }) => {
        for (const change of changes) this.#note(change)
      },
      skipped: () => this.#noteAll(),
      ended: () => {
        this.#isOver = true
      },
    })
  }

  /** Runs until the application leaves. */
  async run(): Promise<void> {
    this.#noteAll()
    while (!this.#isOver) {
      this.#ports.look?.()
      const nowMs = this.#ports.clusterMs()
      for (let next = this.#heap.takeDue(nowMs); next !== undefined; next = this.#heap.takeDue(nowMs)) {
        void this.#fire(next, nowMs)
      }
      this.#writeTime(nowMs)
      await this.#pause()
    }
  }

  async #pause(): Promise<void> {
    const { outside, clusterMs } = this.#ports
    const nowMs = clusterMs()
    const sleepMs = Math.min(Math.max(this.#heap.next - nowMs, 1), longestSleepMs)
    // As long as the time is unknown, each timer wakes it.
    this.#wakeMs = Number.isFinite(nowMs) ? nowMs + sleepMs : Number.POSITIVE_INFINITY
    const woken = new Promise<void>(wake => {
      this.#wake = wake
    })
    await Promise.race([outside.sleep(sleepMs), woken])
  }

  async #fire(waiting: Waiting, nowMs: number): Promise<void> {
    this.#heap.add(waiting, nowMs + againMs)
    // If this fails, the timer is tried again. If it fires, the change of the row removes it.
    if (this.#ports.leads() || nowMs > waiting.dueMs + lateMs)
      await this.#ports.fire(waiting.row).catch(() => undefined)
  }

  #writeTime(nowMs: number): void {
    if (this.#waiting.size === 0 || nowMs < this.#writtenMs + writtenMs || !this.#ports.leads()) return
    this.#writtenMs = nowMs
    // The next one comes soon.
    this.#ports.writeTime().catch(() => undefined)
  }

  /** Timers that ended while changes were skipped would be tried forever. */
  #noteAll(): void {
    for (const waiting of this.#waiting.values()) this.#heap.remove(waiting)
    this.#waiting.clear()
    for (const change of this.#ports.feed.snapshot()) this.#note(change)
  }

  #note({ row, kept }: Change): void {
    const due = firstDue(kept)
    const known = this.#waiting.get(row)
    if (due === Number.POSITIVE_INFINITY) {
      if (known !== undefined) this.#heap.remove(known)
      this.#waiting.delete(row)
      return
    }
    const waiting = known ?? { row, due, dueMs: due, place: -1, order: 0 }
    waiting.dueMs = due
    this.#waiting.set(row, waiting)
    this.#heap.add(waiting, due)
    if (due < this.#wakeMs) this.#wake()
  }
}
