/** [SG8] Lets the steps that have lost a worker run singly, so that the one which crashes its process takes no other with it. */
import type { Environment } from '../model/environment.ts'
import { allSteps, type Journal, type StepRecord, sagaLimits, stepNamed } from '../model/sagas/journal.ts'

/** `first`: it has lost one worker, and would survive the loss of another. `alone`: it must not risk that. */
export type Suspicion = 'first' | 'alone'

export interface Suspect {
  /** That of its journal. */
  readonly id: string
  /** The lane in which it is ready. */
  lane: string
  /** False once a running step has made progress, as a workflow does under one lease. */
  isStillSuspect(): boolean
  /** It may start. */
  wake(): void
}

export const quarantineLimits = {
  /** A failed machine can leave thousands of suspects. Each time one has waited this long, it accepts twice the company. */
  doublingMs: 30_000,
  checkIntervalMs: 1_000,
  /** How long a waiting suspect keeps its slot in a queue. */
  slotMs: 5_000,
  /** Of suspects whose time of arrival is kept. */
  arrivals: 10_000,
}

/** The suspicion of the task under the journal's lease, if any. */
export function suspicionOf(journal: Journal): Suspicion | undefined {
  const task = journal.lease?.task
  if (task === undefined || task.steps.length === 0 || task.type === 'evaluate') return undefined
  const step = stepNamed(journal, task.steps[0])
  const { crashes = 0 } = step
  if (crashes === 0) return undefined
  if (crashes >= sagaLimits.maxCrashes - 1) return 'alone'
  const calls = step.kind === 'workflow' ? allSteps(journal) : [step]
  const attemptsLeft = Math.min(...calls.map(call => attemptsLeftOf(call, task.type === 'execute')))
  // Callers wait for other steps, and a crash costs those nothing until SG8 parks them.
  if (attemptsLeft === Number.POSITIVE_INFINITY && !calls.some(({ isJob, queue }) => isJob || queue))
    return undefined
  return crashes === 1 && attemptsLeft > 1 ? 'first' : 'alone'
}

/** Including the current one. */
export function attemptsLeftOf(step: StepRecord, isForward: boolean): number {
  const max = (isForward ? step.maxAttempts : step.maxUndoAttempts) ?? Number.POSITIVE_INFINITY
  return max - ((isForward ? step.failures : step.undoFailures) ?? 0)
}

export class Quarantine {
  readonly #environment: Pick<Environment, 'nowMs' | 'schedule'>
  readonly #running = new Map<Suspect, Suspicion>()
  /** In order of arrival. */
  readonly #waiting = new Map<Suspect, { readonly suspicion: Suspicion; readonly sinceMs: number }>()
  /** By ID, until the suspect starts. One that gives up its queue slot leaves, and its wait continues when it returns. */
  readonly #arrivals = new Map<string, number>()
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
  enter(suspect: Suspect, suspicion: Suspicion): boolean {
    if (!this.#running.has(suspect) && !this.#waiting.has(suspect)) {
      if (this.#arrivals.size >= quarantineLimits.arrivals) this.#arrivals.clear()
      const sinceMs = this.#arrivals.get(suspect.id) ?? this.#environment.nowMs()
      this.#arrivals.set(suspect.id, sinceMs)
      this.#waiting.set(suspect, { suspicion, sinceMs })
      this.#admit()
    }
    return this.#running.has(suspect)
  }

  leave(suspect: Suspect): void {
    if (this.#running.delete(suspect) || this.#waiting.delete(suspect)) this.#admit()
  }

  #admit(): void {
    for (const suspect of this.#running.keys()) if (!suspect.isStillSuspect()) this.#running.delete(suspect)
    for (const [suspect, { suspicion, sinceMs }] of this.#waiting) {
      if (this.#running.size >= this.#capacityFor(suspicion, sinceMs)) break
      this.#waiting.delete(suspect)
      this.#arrivals.delete(suspect.id)
      this.#running.set(suspect, suspicion)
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

  #capacityFor(suspicion: Suspicion, sinceMs: number): number {
    // One that runs alone is the only entry, so it is the first.
    if (suspicion === 'alone' || this.#running.values().next().value === 'alone') return 1
    return 2 ** Math.floor((this.#environment.nowMs() - sinceMs) / quarantineLimits.doublingMs)
  }
}
