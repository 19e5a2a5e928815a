/** [SG8] Starts the steps that keep losing their worker apart from each other, so that one which crashes its process ends up alone. */
import type { Environment } from '../../data/model/environment.ts'
import { crashesOf, type Journal, runLimits, stepNamed } from '../journal/journal.ts'

export interface Suspect {
  /** The lane in which it is ready. */
  lane: string
  /** False once a running step has made progress, as a workflow does under one lease. */
  isStillSuspect(): boolean
  /** It may start. */
  wake(): void
}

export const quarantineLimits = {
  /** After the third, fourth and fifth loss. A gap ends, so a suspect that waits for another cannot deadlock. */
  gapsMs: [1_000, 30_000, 900_000],
  checkIntervalMs: 250,
  /** How long a waiting suspect keeps its slot in a queue. */
  slotMs: 5_000,
}

/** How long the task under the journal's lease and other suspects wait for each other. Undefined if it is no suspect. */
export function gapMsOf(journal: Journal): number | undefined {
  const task = journal.lease?.task
  if (task === undefined || task.steps.length === 0 || task.type === 'evaluate') return undefined
  const { gapsMs } = quarantineLimits
  const losses = crashesOf(journal, stepNamed(journal, task.steps[0])) - runLimits.freeCrashes
  return losses > 0 ? gapsMs[Math.min(losses, gapsMs.length) - 1] : undefined
}

export class Quarantine {
  readonly #environment: Pick<Environment, 'nowMs' | 'schedule'>
  readonly #running = new Map<Suspect, { readonly gapMs: number; readonly sinceMs: number }>()
  /** With their gaps, in order of arrival. */
  readonly #waiting = new Map<Suspect, number>()
  #cancelCheck: (() => void) | undefined

  constructor(environment: Pick<Environment, 'nowMs' | 'schedule'>) {
    this.#environment = environment
  }

  get waitingCount(): number {
    return this.#waiting.size
  }

  waitingIn(lane: string): number {
    let count = 0
    for (const suspect of this.#waiting.keys()) if (suspect.lane === lane) count += 1
    return count
  }

  /** Returns whether the suspect may start. If not, it waits until it is woken or leaves. Idempotent. */
  enter(suspect: Suspect, gapMs: number): boolean {
    if (!this.#running.has(suspect) && !this.#waiting.has(suspect)) {
      this.#waiting.set(suspect, gapMs)
      this.#admit()
    }
    return this.#running.has(suspect)
  }

  leave(suspect: Suspect): void {
    if (this.#running.delete(suspect) || this.#waiting.delete(suspect)) this.#admit()
  }

  #admit(): void {
    const nowMs = this.#environment.nowMs()
    for (const suspect of this.#running.keys()) if (!suspect.isStillSuspect()) this.#running.delete(suspect)
    for (const [suspect, gapMs] of this.#waiting) {
      if ([...this.#running.values()].some(other => nowMs - other.sinceMs < Math.max(gapMs, other.gapMs)))
        break
      this.#waiting.delete(suspect)
      this.#running.set(suspect, { gapMs, sinceMs: nowMs })
      suspect.wake()
    }
    if (this.#waiting.size > 0) {
      this.#cancelCheck ??= this.#environment.schedule(quarantineLimits.checkIntervalMs, () => {
        this.#cancelCheck = undefined
        this.#admit()
      })
    } else {
      this.#cancelCheck?.()
      this.#cancelCheck = undefined
    }
  }
}
