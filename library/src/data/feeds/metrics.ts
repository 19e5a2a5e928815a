/** [CF11] The metrics of feeds, from the replicas of a member. */
import { gauge, type Metric, type Sample } from '@synod/cluster/node/metrics/metric.ts'
import type { Group } from '../groups/groups.ts'
import { backlogIn, feedRecordsIn } from '../replica/feed-marks.ts'
import { tryRead } from '../replica/try-read.ts'
import { feedsIn, openPass } from './dispatcher.ts'

/** `rewoundAtMs`: the time of the latest restore that may have lost writes. A drill, whose runs are paused, has no destination. */
export function feedMetrics(groups: readonly Group[], isPaused: boolean, rewoundAtMs = 0): Metric[] {
  const samples = (read: (group: Group, name: string) => number | undefined): Sample[] =>
    groups.flatMap(group =>
      feedsIn(group.replica).flatMap(feed => {
        const value = tryRead(() => read(group, feed))
        return value === undefined ? [] : { labels: { feed, group: group.name }, value }
      }),
    )
  const lagSeconds = ({ replica, now }: Group, name: string): number | undefined => {
    // Another replica may be cut off, and keep a job that has long ended.
    if (!replica.leads || isPaused) return undefined
    const lagMs = now().wallMs - (openPass(replica, name)?.sinceMs ?? Number.POSITIVE_INFINITY)
    return lagMs > 0 ? Math.round(lagMs) / 1_000 : 0
  }
  const isOutdated = ({ replica }: Group, name: string): number =>
    Number(!isPaused && feedRecordsIn(replica, name).some(({ record }) => record.loadedAtMs < rewoundAtMs))
  return [
    gauge(
      'synod_app_feed_backlog',
      'Actors whose latest change a feed has not delivered',
      samples(({ replica }, name) => backlogIn(replica, name)),
    ),
    gauge(
      'synod_app_feed_lag_seconds',
      'Time for which a feed has not worked through its backlog',
      samples(lagSeconds),
    ),
    gauge(
      'synod_app_feed_needs_reload',
      '1 after a restore, until the feed is reloaded',
      samples(isOutdated),
    ),
  ]
}
