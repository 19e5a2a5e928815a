/** Starts queued tasks, and leaves time for commits between them. A task that is queued again runs once. */
import { detached } from '../../client/tracing.ts'
import type { Environment } from '../model/environment.ts'

export interface Task {
  /** What it is expected to read. */
  readonly readBytes: number
  /** The tasks of different lanes take turns. */
  readonly lane: unknown
}

const maxRunning = 64
const sliceMs = 5
/** The pause after a slice, relative to its duration. A commit needs several turns of the event loop. */
const pauseShare = 0.15

export class Scheduler<Of extends Task> {
  readonly #environment: Environment
  readonly #maxBytes: number
  /** No lane is empty. */
  readonly #lanes = new Map<unknown, Set<Of>>()
  /** With the bytes that each has reserved. */
  readonly #running = new Map<Promise<void>, number>()
  #bytes = 0
  #wake = (): void => undefined

  /** `run` must not reject. */
  constructor(environment: Environment, maxBytes: number, run: (task: Of) => Promise<void>) {
    this.#environment = environment
    this.#maxBytes = maxBytes
    // All tasks inherit the asynchronous context of this loop, and not that of the write that has caused them.
    void detached(() => this.#loop(run))
  }

  get hasQueuedTasks(): boolean {
    return this.#lanes.size > 0
  }

  add(task: Of): void {
    this.#lanes.set(task.lane, (this.#lanes.get(task.lane) ?? new Set()).add(task))
    this.#wake()
  }

  /** Its lane moves to the back. */
  delete(task: Of): void {
    const tasks = this.#lanes.get(task.lane)
    if (!tasks?.delete(task)) return
    this.#lanes.delete(task.lane)
    if (tasks.size > 0) this.#lanes.set(task.lane, tasks)
  }

  /** Tasks that hang must not block the others, so they hold their places for at most a tick. */
  onTick(): void {
    this.#running.clear()
    this.#bytes = 0
    this.#wake()
  }

  async #loop(run: (task: Of) => Promise<void>): Promise<never> {
    const environment = this.#environment
    for (let busyMs = 0; ; ) {
      const [[task] = []] = this.#lanes.values()
      if (task === undefined || this.#running.size >= maxRunning || this.#bytes >= this.#maxBytes) {
        await new Promise<void>(resolve => {
          this.#wake = resolve
        })
        continue
      }
      const startMs = environment.nowMs()
      this.delete(task)
      this.#track(task.readBytes, run(task))
      // A task that reads only the local replica has finished when the microtasks have run.
      await new Promise(resolve => process.nextTick(resolve))
      busyMs += environment.nowMs() - startMs
      if (busyMs < sliceMs) continue
      await environment.sleep(busyMs * pauseShare)
      busyMs = 0
    }
  }

  #track(bytes: number, running: Promise<void>): void {
    this.#running.set(running, bytes)
    this.#bytes += bytes
    void running.then(() => {
      if (this.#running.delete(running)) this.#bytes -= bytes
      this.#wake()
    })
  }
}
