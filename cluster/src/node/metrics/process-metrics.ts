/** The metrics of the process, by the names that client libraries of Prometheus give them. */

import { performance } from 'node:perf_hooks'
import { counter, gauge, type Metric } from './metric.ts'
import { residentBytes } from './resident-memory.ts'

export function processMetrics(): readonly Metric[] {
  const { user, system } = process.cpuUsage()
  return [
    gauge('process_start_time_seconds', 'Process start time, in Unix time', performance.timeOrigin / 1000),
    counter('process_cpu_seconds_total', 'User and system CPU time', (user + system) / 1e6),
    gauge('process_resident_memory_bytes', 'Resident memory of the process', residentBytes()),
    counter(
      'synod_event_loop_busy_seconds_total',
      'Time that the event loop was busy',
      performance.eventLoopUtilization().active / 1000,
    ),
  ]
}
