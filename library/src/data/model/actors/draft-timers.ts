/**
 * The due timers of a draft. They fire before its methods, so that no method sees a state that a timer should have changed.
 * A timer that throws stays due, and blocks all methods except those that remove it (AP21, AP83). One commit fires only a
 * part of a long backlog. The caller then commits without methods (WT18), unless they cancel the backlog (WT23).
 */
import { type CallSpan, detached, inSpan } from '@synod/cluster/client/tracing.ts'
import type { AppendTotals } from '../../collections/model/method-changes.ts'
import type { ScheduleStep } from '../../timers/model/cron.ts'
import { type DroppedRuns, TimerPass } from '../../timers/model/timer-pass.ts'
import { dueTimers, type Scheduled, timerIn } from '../../timers/model/timers.ts'
import type { ClusterTime } from '../environment.ts'
import type { Actor } from './definition.ts'
import type { Row } from './row.ts'

/** A due timer that did not fire, and stays due. */
export interface TimerFailure {
  readonly timer: string
  readonly error: unknown
  /** `timer` describes a request in the outbox instead. */
  readonly isRequest?: true
  /** The sender of a request with a row of its own. */
  readonly sender?: { readonly type: string; readonly key: string }
  /** The request only waits, so it is retried with backoff, but is not logged. */
  readonly isExpected?: true
}

export function subjectOf({ timer, isRequest }: TimerFailure): string {
  return isRequest ? timer : `timer ${timer}`
}

/** The draft on which the timers fire. */
interface TimerHost {
  readonly actor: Actor
  readonly row: Row | undefined
  readonly isChanged: boolean
  readonly now: () => ClusterTime
  checkpoint(): () => void
  fire(timer: string, step: ScheduleStep | undefined, appended: AppendTotals, span?: CallSpan): void
  putTimers(names: readonly string[], source: Scheduled | undefined): void
}

export class DraftTimers {
  /** The first due timer that threw. */
  failure: TimerFailure | undefined
  /** The runs that are lost if the draft commits (WT19). */
  dropped: readonly DroppedRuns[] = []
  readonly #host: TimerHost
  /** Undefined if no timer was due. */
  #pass: TimerPass | undefined
  #postponed: readonly string[] | undefined

  constructor(host: TimerHost) {
    this.#host = host
  }

  /** Whether more missed runs may follow, so that methods must wait. */
  get isBehind(): boolean {
    return this.#pass?.isBehind ?? false
  }

  /** For the scheduler: a due timer that throws, or that this code does not define (AP84). */
  get stuck(): TimerFailure | undefined {
    const { actor, row, now } = this.#host
    if (this.isBehind && this.#host.isChanged) return undefined
    if (this.failure !== undefined) return this.failure
    const timer = dueTimers(row, now).find(name => !definesTimer(actor, name))
    const error =
      'this process does not define it. If it was renamed or removed, keep a handler with the old name'
    return timer === undefined ? undefined : { timer, error }
  }

  /** Fires the due timers. The postponed ones stay due, and do not hold back methods. */
  fireExcept(postponed: readonly string[] | undefined, span?: CallSpan): void {
    this.#postponed = postponed
    this.#pass = undefined
    this.failure = this.#fireDue(false, span)[0]
  }

  /**
   * [WT23] For a draft that is behind: runs methods, provided that they cancel its backlog. Otherwise it returns undefined, and
   * changes nothing. `run` must not throw, and is called up to twice.
   */
  runIfCancelling<Result extends object>(run: () => Result): Result | undefined {
    const host = this.#host
    const [before, recurring] = [host.row, this.#pass?.recurring ?? []]
    // A method that moves an overdue date, as a bid extends an auction, must not precede that date.
    const isCancelled = (name: string): boolean => {
      const [old, timer] = [timerIn(before, name), timerIn(host.row, name)]
      return timer === undefined || (timer !== old && typeof old === 'object' && old.schedule !== undefined)
    }
    // This trial only finds the cancelled timers. Its result is discarded, because overdue timers have not fired.
    const endTrial = host.checkpoint()
    this.fireExcept(dueTimers(before, host.now))
    run()
    const cancelled = recurring.filter(isCancelled)
    endTrial()
    if (cancelled.length === 0) return undefined
    const rollBack = host.checkpoint()
    this.fireExcept(cancelled)
    if (!this.isBehind) {
      // The methods may decide differently now. A cancellation by a handler must not count as theirs.
      this.#restore(cancelled, before)
      const result = run()
      if (cancelled.every(isCancelled)) return result
    }
    rollBack()
    return undefined
  }

  #restore(names: readonly string[], before: Scheduled | undefined): void {
    if (names.every(name => timerIn(this.#host.row, name) === timerIn(before, name))) return
    this.#host.putTimers(names, before)
    this.dropped = this.dropped.filter(({ timer }) => !names.includes(timer))
    // The pass must know the runs, to count them when a method drops them.
    this.fireExcept(names)
  }

  /** While a timer throws, the other due timers fire first, and the method counts only if it removes one that throws. */
  recover({ error }: TimerFailure, method: () => unknown): unknown {
    const rollBack = this.#host.checkpoint()
    try {
      const failures = this.#fireDue(true)
      const result = method()
      const left = failures.filter(({ timer }) => timerIn(this.#host.row, timer) !== undefined)
      if (left.length > 0 && left.length === failures.length) throw error
      this.failure = left[0]
      return result
    } catch {
      rollBack()
      // The method's own error would describe a state in which the timer has not fired.
      throw error
    }
  }

  /** Adds the missed runs that a method has cancelled to `dropped`. */
  countCancelled(before: Row | undefined): void {
    this.#pass?.dropCancelled(before)
  }

  checkpoint(): () => void {
    const saved = [this.#pass, this.dropped, this.failure, this.#postponed] as const
    return () => {
      ;[this.#pass, this.dropped, this.failure, this.#postponed] = saved
    }
  }

  #fireDue(continuesAfterError: boolean, span?: CallSpan): readonly TimerFailure[] {
    const host = this.#host
    if (dueTimers(host.row, host.now).length === 0) return []
    const isInternal = host.actor.isInternal === true
    const pass = new TimerPass({
      isInternal,
      now: host.now,
      row: () => host.row,
      defines: timer => definesTimer(host.actor, timer) && !this.#postponed?.includes(timer),
      fire: (timer, step, appended) => {
        const fire = (): void => host.fire(timer, step, appended, span)
        // A handler must not inherit the context of whichever call finds its timer due (AP102).
        return isInternal ? fire() : detached(() => inSpan(span, fire))
      },
      drop: runs => {
        this.dropped = [...this.dropped, runs]
      },
      checkpoint: () => host.checkpoint(),
    })
    pass.run(continuesAfterError)
    this.#pass = pass
    return pass.failures
  }
}

export function definesTimer({ definition }: Actor, name: string): boolean {
  return Object.hasOwn(definition.timers ?? {}, name)
}
