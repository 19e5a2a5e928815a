/** Logs the start, progress, pauses and end of long background activities. */
import type { ActivityStatus } from '@synod/runtime/protocol'
import { secondsText } from '../../text/format.ts'
import type { Level, Log } from '../logging/log.ts'
import { activityDetail, activityTitle } from './activity-text.ts'

const longMs = 3_000
/** The interval between progress lines is the activity's age, within these bounds. */
const intervalMs = { min: 10_000, max: 300_000 } as const

export class ActivityLog {
  readonly #log: Log
  /** By title: the activity at its latest line. */
  readonly #logged = new Map<string, { readonly elapsedMs: number; readonly isPaused: boolean }>()

  constructor(log: Log) {
    this.#log = log
  }

  /** Call it about once a second, and on progress, because an activity may block the event loop. */
  observe(activity: ActivityStatus): void {
    const { elapsedMs, paused } = activity
    if (elapsedMs < longMs || (paused !== null && paused.forMs < longMs)) return
    const title = activityTitle(activity)
    const last = this.#logged.get(title)
    const isPaused = paused !== null
    if (last?.isPaused === isPaused) {
      const waitMs = Math.min(Math.max(last.elapsedMs, intervalMs.min), intervalMs.max)
      if (elapsedMs < last.elapsedMs + waitMs) return
    }
    this.#logged.set(title, { elapsedMs, isPaused })
    const detail = activityDetail(activity)
    if (isPaused) this.#write('warn', activity, detail)
    else if (last === undefined) this.#write('info', activity, `started; ${detail}`)
    else this.#write('info', activity, last.isPaused ? `resumed; ${detail}` : detail)
  }

  onEnd(activity: ActivityStatus, failure: string | undefined): void {
    if (activity.elapsedMs < longMs) return
    this.#logged.delete(activityTitle(activity))
    const after = `after ${secondsText(activity.elapsedMs)}`
    if (failure !== undefined) this.#write('warn', activity, `stopped ${after}: ${failure}`)
    else
      this.#write('info', activity, `${activity.paused === null ? 'finished' : 'stopped waiting'} ${after}`)
  }

  #write(level: Level, activity: ActivityStatus, text: string): void {
    const { name, owner, elapsedMs, progress } = activity
    this.#log(level, `${activityTitle(activity)}: ${text}`, { activity: name, owner, elapsedMs, ...progress })
  }
}
