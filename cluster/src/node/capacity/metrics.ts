/** The metrics for capacity and background activities. */
import type { ActivityStatus } from '@synod/runtime/protocol'
import type { CapacityReport } from '../gossip/messages.ts'
import { counter, gauge, type Metric, type Sample } from '../metrics/metric.ts'

export function capacityMetrics(
  { heap, disk }: CapacityReport,
  isRejecting: boolean,
  rejected: number,
): readonly Metric[] {
  const { usedBytes, spareBytes } = disk.state
  return [
    gauge('synod_heap_live_bytes', 'Live data in the heap after the last major collection', heap.usedBytes),
    gauge('synod_heap_limit_bytes', 'Heap size limit', heap.limitBytes),
    gauge('synod_disk_free_bytes', 'Free space on the file system of the data folder', disk.freeBytes),
    gauge('synod_disk_low_bytes', 'Free space below which new data is rejected', disk.lowBytes),
    gauge(
      'synod_state_file_bytes',
      'Size of the state files, without write-ahead logs',
      usedBytes + spareBytes,
    ),
    gauge('synod_state_file_free_bytes', 'Reusable space within the state files', spareBytes),
    gauge(
      'synod_full',
      '1 while requests that would store more data are rejected, else 0',
      isRejecting ? 1 : 0,
    ),
    counter('synod_full_refused_total', 'Requests rejected for lack of memory or disk space', rejected),
  ]
}

export function activityMetrics(all: readonly ActivityStatus[]): readonly Metric[] {
  const byResource = (amountOf: (activity: ActivityStatus, resource: 'disk' | 'heap') => number): Sample[] =>
    (['disk', 'heap'] as const).map(resource => ({
      labels: { resource },
      value: all.reduce((sum, activity) => sum + amountOf(activity, resource), 0),
    }))
  return [
    gauge(
      'synod_background_running',
      'Running background activities',
      all.filter(({ paused }) => paused === null).length,
    ),
    gauge(
      'synod_background_paused',
      'Background activities that wait for the resource',
      byResource(({ paused }, resource) => Number(paused?.lacks === resource)),
    ),
    gauge(
      'synod_background_reserved_bytes',
      'Bytes reserved by background activities',
      byResource((activity, resource) => activity[`${resource}Bytes`]),
    ),
  ]
}
