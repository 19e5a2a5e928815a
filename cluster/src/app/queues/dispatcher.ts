/** Runs the admissions of the queues in which a group has steps, while this process leads it. */
import type { Log } from '../../node/logging/log.ts'
import type { Environment } from '../model/environment.ts'
import { queueRow } from '../model/queues/queue-actor.ts'
import { messageOf } from '../model/sagas/errors.ts'
import { allSteps } from '../model/sagas/journal.ts'
import { currentJournalIn } from '../model/sagas/lanes.ts'
import type { ChangeFeed } from '../replica/change-feed.ts'
import { tryRead } from '../replica/try-read.ts'

export interface DispatcherPorts {
  readonly feed: ChangeFeed
  readonly environment: Environment
  readonly log: Log
  isActive(): boolean
  /** `QueueStore.admit` */
  admit(queue: string): Promise<boolean>
}

const retryMs = { first: 5, max: 5_000 } as const
/** While the workers have this many steps to claim, a delay makes the next admission larger and leaves none idle. */
const batching = { minUnclaimed: 32, delayMs: 20 } as const
const queuePrefix = queueRow('')

export class QueueDispatcher {
  readonly #ports: DispatcherPorts
  /** The queues with an admission in progress, and whether each has changed since that began. */
  readonly #running = new Map<string, boolean>()
  /** By queue: the steps in progress. The journal of a workflow forgets a ticket when its slot becomes free. */
  readonly #held = new Map<string, number>()
  #isComparing = false
  #hasEnded = false

  constructor(ports: DispatcherPorts) {
    this.#ports = ports
    ports.feed.follow({
      changed: ({ changes }) => {
        for (const { row, kept } of changes) {
          const journal = currentJournalIn(kept)
          if (row.startsWith(queuePrefix)) this.#request(row.slice(queuePrefix.length))
          if (journal === undefined) continue
          for (const { queue, queuedAt } of allSteps(journal))
            if (queue !== undefined && queuedAt !== undefined) this.#request(queue.name)
          if (journal.workflow !== undefined && this.#held.size > 0) void this.#compareHeld()
        }
      },
      skipped: () => undefined,
      ended: () => {
        this.#hasEnded = true
      },
    })
  }

  /** Call it about once a second. It covers a change of leader, and slots that other groups have freed. */
  tick(): void {
    if (!this.#ports.isActive()) this.#held.clear()
    else for (const queue of this.#ports.feed.runs?.queues() ?? []) this.#request(queue)
  }

  #request(queue: string): void {
    if (this.#running.has(queue)) this.#running.set(queue, true)
    else if (this.#ports.isActive()) void this.#run(queue)
  }

  async #compareHeld(): Promise<void> {
    if (this.#isComparing) return
    this.#isComparing = true
    // The index reflects a command only after the turn.
    await undefined
    this.#isComparing = false
    for (const [queue, held] of this.#held) if (this.#heldIn(queue) !== held) this.#request(queue)
  }

  #heldIn(queue: string): number {
    return (
      tryRead(() => {
        const index = this.#ports.feed.runs
        return (
          index &&
          index.count(queue, 'admitted') + index.count(queue, 'running') + index.count(queue, 'paused')
        )
      }) ?? 0
    )
  }

  #unclaimedIn(queue: string): number {
    return tryRead(() => this.#ports.feed.runs?.count(queue, 'admitted')) ?? 0
  }

  async #run(queue: string): Promise<void> {
    const { environment, log, isActive, admit } = this.#ports
    this.#running.set(queue, true)
    await undefined
    for (let failures = 0; this.#running.get(queue) === true && isActive() && !this.#hasEnded; ) {
      this.#running.set(queue, false)
      const held = this.#heldIn(queue)
      if (held > 0) this.#held.set(queue, held)
      else this.#held.delete(queue)
      const isDone = await admit(queue).catch((error: unknown) => {
        if (!this.#hasEnded)
          log('warn', `queue ${queue} could not admit steps, and will retry: ${messageOf(error)}`, { queue })
        return false
      })
      failures = isDone ? 0 : failures + 1
      if (isDone && this.#unclaimedIn(queue) >= batching.minUnclaimed)
        await environment.sleep(batching.delayMs)
      if (isDone) continue
      this.#running.set(queue, true)
      await environment.sleep(
        Math.min(retryMs.first * 2 ** failures, retryMs.max) * (0.5 + environment.random() / 2),
      )
    }
    this.#running.delete(queue)
  }
}
