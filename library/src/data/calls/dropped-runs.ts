/** [WT19] Logs and counts dropped runs. A client exports no metrics, so it reports its counts to a member. */

import { detached } from '@synod/cluster/client/tracing.ts'
import type { Log } from '@synod/cluster/node/logging/log.ts'
import { counter, type Metric } from '@synod/cluster/node/metrics/metric.ts'
import { z } from 'zod'
import type { Draft } from '../model/actors/draft.ts'
import type { Environment } from '../model/environment.ts'
import { type DropCount, type DroppedRuns, type DropReport, dropReasons } from '../timers/model/timer-pass.ts'

const limits = { series: 3_000, reportIds: 1_000 } as const
const retryMs = { first: 250, max: 30_000 } as const

const reportSchema = z.object({
  id: z.string().max(128),
  counts: z.array(z.object({ type: z.string().max(63), reason: z.enum(dropReasons), count: z.int().min(0) })),
})

export interface DropRecorderPorts {
  readonly log: Log
  readonly environment: Environment
  /** Only in a client. Resolves to undefined unless a member has counted the report. */
  readonly send: ((report: DropReport) => Promise<object | undefined>) | undefined
}

const explanations: Readonly<Record<DroppedRuns['reason'], string>> = {
  coalesced: "missed is 'once', so only the latest fired",
  skipped: "missed is 'skip'",
  cancelled: 'it was cancelled, replaced or deleted while it could not fire',
}

export class DropRecorder {
  readonly #ports: DropRecorderPorts
  /** In a client, those that are not part of a report yet. */
  readonly #counts = new Map<string, DropCount>()
  readonly #reportIds = new Set<string>()
  #sending: Promise<void> | undefined
  #hasEnded = false
  #endPause: (() => void) | undefined

  constructor(ports: DropRecorderPorts) {
    this.#ports = ports
  }

  /** Call it once the draft has committed. */
  record({ actor: { type }, key, timers: { dropped } }: Draft): void {
    if (dropped.length === 0) return
    const { log, send } = this.#ports
    detached(() => {
      for (const { timer, reason, count, sinceMs } of dropped) {
        const runs = count === 1 ? '1 missed run' : `${count} missed runs`
        const fields = { actor: type, key, timer, reason, count, sinceMs }
        log('warn', `timer ${timer} of ${type} ${key} dropped ${runs}: ${explanations[reason]}`, fields)
        this.#add({ type, reason, count })
      }
      if (send !== undefined) this.#sending ??= this.#sendAll(send)
    })
  }

  /** Counts the report of a client. Throws if it is malformed. */
  receive(report: unknown): void {
    const { id, counts } = reportSchema.parse(report)
    if (this.#reportIds.has(id)) return
    const [oldest = ''] = this.#reportIds
    if (this.#reportIds.size >= limits.reportIds) this.#reportIds.delete(oldest)
    this.#reportIds.add(id)
    for (const count of counts) this.#add(count)
  }

  get metric(): Metric {
    const samples = Array.from(this.#counts.values(), ({ count, ...labels }) => ({ labels, value: count }))
    return counter('synod_app_timer_runs_dropped_total', 'Due timer runs that will never fire', samples)
  }

  /** Resolves after a last attempt to report. */
  async end(): Promise<void> {
    this.#hasEnded = true
    this.#endPause?.()
    await this.#sending
  }

  #add({ type: given, reason, count }: DropCount): void {
    const type =
      this.#counts.size < limits.series || this.#counts.has(`${given} ${reason}`) ? given : '_other'
    const key = `${type} ${reason}`
    this.#counts.set(key, { type, reason, count: count + (this.#counts.get(key)?.count ?? 0) })
  }

  async #sendAll(send: NonNullable<DropRecorderPorts['send']>): Promise<void> {
    const { environment, log } = this.#ports
    const onError = (err: unknown): undefined =>
      void log('warn', 'dropped runs could not be reported', { err })
    while (this.#counts.size > 0) {
      const report = { id: environment.unique(), counts: [...this.#counts.values()] }
      this.#counts.clear()
      for (let retry = 0; (await send(report).catch(onError)) === undefined && !this.#hasEnded; retry++) {
        const { promise, resolve } = Promise.withResolvers<void>()
        this.#endPause = resolve
        await promise.finally(
          environment.schedule(Math.min(retryMs.first * 2 ** retry, retryMs.max), resolve),
        )
      }
    }
    this.#sending = undefined
  }
}
