/** [OQ18] Reports queries that scan instead of using an index: in the caller's log, and in a metric of the member. */
import type { Log } from '@synod/cluster/node/logging/log.ts'
import { counter, type Metric, type Sample } from '@synod/cluster/node/metrics/metric.ts'
import type { Actor } from '../model/actors/definition.ts'
import type { Environment } from '../model/environment.ts'

const explanations = {
  index_missing:
    'the members do not define this index. Add the actor type with its index to `actors` of `join`',
  index_differs:
    'the members have a different list of fields, default, version or entry in `indexIds`. Deploy the same definition everywhere',
  values_differ:
    'the members compute different index values. Deploy the same function everywhere, make it depend only on the state and key, and change `indexIds` or `indexVersions` when its results change',
} as const

export type ScanCause = keyof typeof explanations
export type Mismatch = Extract<ScanCause, 'index_missing' | 'index_differs'>

export interface ScanNotice {
  /** Empty for a list. */
  readonly index: string
  readonly cause: ScanCause
}

const logIntervalMs = 60_000
/** Both bound memory, because the names come from callers. */
const maxSeries = 200
const maxLabelLength = 100

export class ScanLog {
  readonly #log: Log
  readonly #environment: Environment
  readonly #recent = new Map<string, { nextLogMs: number; scans: number }>()

  constructor(log: Log, environment: Environment) {
    this.#log = log
    this.#environment = environment
  }

  /** Returns the notice for the member. */
  report(actor: Actor, index: string | undefined, cause: ScanCause): ScanNotice {
    const { type } = actor
    const notice = { index: index ?? '', cause }
    const key = `${type} ${cause} ${notice.index}`
    const nowMs = this.#environment.nowMs()
    const recent = this.#recent.get(key) ?? { nextLogMs: nowMs, scans: 0 }
    recent.scans += 1
    if (nowMs < recent.nextLogMs) return notice
    if (this.#recent.size >= maxSeries) this.#recent.clear()
    this.#recent.set(key, { nextLogMs: nowMs + logIntervalMs, scans: 0 })
    const subject = index === undefined ? 'a list' : `a query of the index ${index}`
    const fields = { code: 'SYNOD_QUERY_SCAN', type, ...notice, scans: recent.scans }
    this.#log('warn', `${subject} scans all ${type}, because ${explanations[cause]}`, fields)
    return notice
  }
}

export class ScanCounters {
  readonly #samples = new Map<string, Sample>()

  count(type: string, { index, cause }: ScanNotice): void {
    const label = (text: string): string => String(text).slice(0, maxLabelLength)
    const own = { type: label(type), index: label(index), cause: label(cause) }
    const fits = this.#samples.size < maxSeries || this.#samples.has(JSON.stringify(own))
    const labels = fits ? own : { type: '', index: '', cause: 'other' }
    const key = JSON.stringify(labels)
    this.#samples.set(key, { labels, value: (this.#samples.get(key)?.value ?? 0) + 1 })
  }

  get samples(): readonly Sample[] {
    return [...this.#samples.values()]
  }
}

export function scanMetric(
  groups: readonly { readonly name: string; readonly scans: ScanCounters }[],
): Metric {
  return counter(
    'synod_app_query_scans_total',
    'Queries that scanned a type because they could not use an index',
    groups.flatMap(({ name, scans }) =>
      scans.samples.map(({ labels, value }) => ({ labels: { group: name, ...labels }, value })),
    ),
  )
}
