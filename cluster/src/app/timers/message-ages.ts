/** [OB7] Measures how long messages have waited. */
import { heapSizeOf } from '@synod/actors'
import { gauge, type Metric, type Sample } from '../../node/metrics/metric.ts'
import type { Group } from '../groups/groups.ts'
import { actorIn } from '../model/actors/keys.ts'
import { isMessage } from '../model/schedules/timers.ts'
import { sortable, sortableLength } from '../replica/timer-index.ts'
import { tryRead } from '../replica/try-read.ts'

/** Per group. Healthy senders leave the index at once, so they hide a stuck one only while they are many. */
const surveyLimits = { rows: 500, bytes: 4 << 20 } as const

export function messageAgeMetric(groups: readonly Group[]): Metric {
  return gauge(
    'synod_app_message_age_seconds',
    'Age of the oldest pending message, by sender type',
    groups.flatMap(group => (group.replica.leads && tryRead(() => agesIn(group))) || []),
  )
}

function agesIn({ name: group, changeStream, now }: Group): Sample[] {
  const agesMs = new Map<string, number>()
  const left: { rows: number; bytes: number } = { ...surveyLimits }
  // A row with an outbox is due at time 0.
  for (const position of changeStream.index('dates')?.scan({ to: sortable(1) }) ?? []) {
    const row = position.slice(sortableLength)
    const stored = changeStream.kept(row)?.row
    const oldest = stored?.outbox?.find(isMessage)
    const type = actorIn(row)?.type ?? ''
    if (oldest !== undefined) agesMs.set(type, Math.max(agesMs.get(type) ?? 0, now().wallMs - oldest.atMs))
    left.bytes -= heapSizeOf(stored)
    if (--left.rows === 0 || left.bytes <= 0) break
  }
  return Array.from(agesMs, ([type, ms]) => ({ labels: { group, type }, value: Math.floor(ms / 1_000) }))
}
