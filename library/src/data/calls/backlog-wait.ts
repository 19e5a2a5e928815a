/** [WT21] Decides how long a call or transaction waits for the missed timer runs of an actor. */
import type { Draft } from '../model/actors/draft.ts'
import { Backlog } from '../timers/model/backlog.ts'
import type { Scheduled } from '../timers/model/timers.ts'

/** A call waits this long before it trusts an estimate of the remaining time. */
const minWaitMs = 1_000
/** If a backlog is evicted, the next call to its actor waits again. */
const maxKnownBacklogs = 10_000

/** The backlogs that calls of this process have met, by row. Later calls do not repeat the wait of earlier ones. */
export class KnownBacklogs {
  readonly #backlogs = new Map<string, Backlog>()

  find(rowKey: string, row: Scheduled | undefined): Backlog | undefined {
    const backlog = this.#backlogs.get(rowKey)
    if (backlog === undefined || backlog.continuesIn(row)) return backlog
    this.#backlogs.delete(rowKey)
    return undefined
  }

  add({ actor, rowKey }: Draft, nowMs: number): Backlog {
    const backlog = new Backlog(Object.keys(actor.definition.timers ?? {}), nowMs)
    this.#backlogs.set(rowKey, backlog)
    if (this.#backlogs.size > maxKnownBacklogs)
      this.#backlogs.delete(this.#backlogs.keys().next().value as string)
    return backlog
  }
}

/** `startMs` and `dueAt` are the start and the deadline of the call. */
export function hasWaitedEnough(backlog: Backlog, startMs: number, dueAt: number, nowMs: number): boolean {
  const maxWaitMs = (dueAt - startMs) / 2
  const waitedMs = nowMs - backlog.sinceMs
  if (Math.max(waitedMs, nowMs - startMs) >= maxWaitMs) return true
  const { progress } = backlog
  if (progress === undefined || waitedMs < Math.min(minWaitMs, maxWaitMs / 2)) return false
  // At its rate so far, the backlog would outlast the longest wait.
  return waitedMs > progress * maxWaitMs
}
