/** Starts queued tasks, and leaves time for commits between them. A task that is queued again runs once (SPEC.md, LQ16). */
import { detached } from '@synod/cluster/client/tracing.ts'
import type { Environment } from '../data/model/environment.ts'

export interface Work {
  /** Never rejects. */
  readonly done: Promise<void>
  /** Corrects the memory that is reserved for it. */
  bytes(reservedBytes: number): number
}

export interface Runner<Task> {
  /** What the task is expected to read. */
  estimate(task: Task): number
  /** After `onWait`, the task no longer counts against `maxRunning`, because another queue limits it. */
  start(task: Task, onWait: () => void): Work
}

/** The tasks of different lanes take turns. */
export type Lane = number | string

interface Reservation {
  readonly lane: Lane
  bytes: number
}

export const maxRunning = 64
/** The lane of the tasks that have timed out. They will probably do so again, so they get few of the places. */
export const suspectLane: Lane = -1
const maxRunningSuspects = 8
/** A lane with this share of the bytes starts no further task. */
const laneShare = 1 / 4
const sliceMs = 5
/** The pause after a slice, relative to its duration. A commit needs several turns of the event loop. */
const pauseShare = 0.15

export class Scheduler<Task> {
  /** Tasks up to this size have their own limit in bytes, so that they do not wait for the large tasks of other lanes. */
  readonly #smallBytes: number
  readonly #environment: Environment
  readonly #maxBytes: number
  readonly #runner: Runner<Task>
  /** No lane is empty. */
  readonly #lanes = new Map<Lane, Set<Task>>()
  readonly #queued = new Map<Task, Lane>()
  readonly #promoted = new Set<Task>()
  readonly #running = new Map<Work, Reservation>()
  /** Tasks that hang must not block the others, so only those of this tick count against `maxRunning`. */
  readonly #recent = new Set<Work>()
  #wake = (): void => undefined

  constructor(environment: Environment, maxBytes: number, runner: Runner<Task>) {
    this.#smallBytes = maxBytes / maxRunning
    this.#environment = environment
    this.#maxBytes = maxBytes
    this.#runner = runner
    // All tasks inherit the asynchronous context of this loop, and not that of the write that has caused them.
    void detached(() => this.#loop())
  }

  get hasQueuedTasks(): boolean {
    return this.#queued.size > 0
  }

  has(task: Task): boolean {
    return this.#queued.has(task)
  }

  add(task: Task, lane: Lane): void {
    if (this.#queued.get(task) !== lane) this.delete(task)
    this.#queued.set(task, lane)
    this.#lanes.set(lane, (this.#lanes.get(lane) ?? new Set()).add(task))
    this.#wake()
  }

  /** A queued task starts ahead of its turn, within the limits of its lane. */
  promote(task: Task): void {
    if (this.#queued.has(task)) this.#promoted.add(task)
  }

  /** Its lane moves to the back. */
  delete(task: Task): void {
    const lane = this.#queued.get(task)
    if (lane === undefined) return
    const tasks = this.#lanes.get(lane) as Set<Task>
    tasks.delete(task)
    this.#queued.delete(task)
    this.#promoted.delete(task)
    this.#lanes.delete(lane)
    if (tasks.size > 0) this.#lanes.set(lane, tasks)
  }

  onTick(): void {
    this.#recent.clear()
    for (const [work, reservation] of this.#running) reservation.bytes = work.bytes(reservation.bytes)
    this.#wake()
  }

  #next(): [Task, Reservation] | undefined {
    if (this.#recent.size >= maxRunning) return undefined
    // A run that has outgrown its estimate does not hold up the small tasks of its lane.
    const [byLane, smallByLane] = [new Map<Lane, number>(), new Map<Lane, number>()]
    let [smallBytes, largeBytes] = [0, 0]
    let suspects = 0
    for (const [work, { lane, bytes }] of this.#running) {
      if (lane === suspectLane && this.#recent.has(work)) suspects += 1
      byLane.set(lane, (byLane.get(lane) ?? 0) + bytes)
      if (bytes > this.#smallBytes) largeBytes += bytes
      else {
        smallBytes += bytes
        smallByLane.set(lane, (smallByLane.get(lane) ?? 0) + bytes)
      }
    }
    for (const task of this.#candidates()) {
      const lane = this.#queued.get(task) as Lane
      if (lane === suspectLane && suspects >= maxRunningSuspects) continue
      const bytes = this.#runner.estimate(task)
      const laneBytes = (bytes <= this.#smallBytes ? smallByLane : byLane).get(lane) ?? 0
      if (laneBytes >= laneShare * this.#maxBytes) continue
      // Lanes whose tasks hang leave room for the first task of the others.
      const maxSmallBytes = (byLane.has(lane) ? 1 : 2) * this.#maxBytes
      if (bytes <= this.#smallBytes ? smallBytes < maxSmallBytes : largeBytes < this.#maxBytes)
        return [task, { lane, bytes }]
    }
    return undefined
  }

  *#candidates(): Iterable<Task> {
    yield* this.#promoted
    for (const [task] of this.#lanes.values()) yield task as Task
  }

  async #loop(): Promise<never> {
    const environment = this.#environment
    for (let busyMs = 0; ; ) {
      const next = this.#next()
      if (next === undefined) {
        await new Promise<void>(resolve => {
          this.#wake = resolve
        })
        continue
      }
      const startMs = environment.nowMs()
      this.#start(...next)
      // A task that reads only the local replica has finished when the microtasks have run.
      await new Promise(resolve => process.nextTick(resolve))
      busyMs += environment.nowMs() - startMs
      if (busyMs < sliceMs) continue
      await environment.sleep(busyMs * pauseShare)
      busyMs = 0
    }
  }

  #start(task: Task, reservation: Reservation): void {
    this.delete(task)
    // The task may call this before `start` has returned.
    const onWait = (): void => {
      if (reservation.lane !== suspectLane) queueMicrotask(() => this.#recent.delete(work) && this.#wake())
    }
    const work = this.#runner.start(task, onWait)
    this.#running.set(work, reservation)
    this.#recent.add(work)
    void work.done.then(() => {
      this.#running.delete(work)
      this.#recent.delete(work)
      this.#wake()
    })
  }
}
