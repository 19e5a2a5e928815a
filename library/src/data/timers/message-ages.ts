/** [OB7] Measures how long messages have waited. */
import { gauge, type Metric, type Sample } from '@synod/cluster/node/metrics/metric.ts'
import type { Group } from '../groups/groups.ts'
import { messageIndex } from '../replica/message-index.ts'
import { leadingNumber } from '../replica/timer-index.ts'
import { tryRead } from '../replica/try-read.ts'

export function messageAgeMetric(groups: readonly Group[]): Metric {
  return gauge(
    'synod_app_message_age_seconds',
    'Age of the oldest pending message, by sender type',
    groups.flatMap(group => (group.replica.leads && tryRead(() => agesIn(group))) || []),
  )
}

/** Reads one index entry for each sender type, and no row. */
function agesIn({ name: group, changeStream, now }: Group): Sample[] {
  const samples: Sample[] = []
  for (let from = ''; ; ) {
    const [first] = changeStream.index(messageIndex.name)?.scan({ from }) ?? []
    if (first === undefined) return samples
    const [type = '', rest = ''] = first.split('/')
    const ageMs = Math.max(0, now().wallMs - leadingNumber(rest))
    samples.push({ labels: { group, type }, value: Math.floor(ageMs / 1_000) })
    from = `${type}/~`
  }
}
