/**
 * A view: everything that one picture of a page needs, as a function from a query to a JSON value. Each view can be read
 * once over HTTP, and followed over the feed.
 */
import type { z } from 'zod'
import type { Load } from '../actions/load.ts'
import type { ScenarioRunner } from '../actions/scenarios.ts'
import type { Actors } from '../actors/actors.ts'
import type { Cluster } from '../cluster/cluster.ts'
import type { Collecting } from '../collector/index.ts'
import type { EventLogs } from '../history/event-logs.ts'
import type { IncidentMonitor } from '../incidents/monitor.ts'
import type { NodeMonitor } from '../nodes/monitor.ts'
import type { Requests } from '../requests/requests.ts'
import type { TraceStore } from '../traces/store.ts'
import type { ThroughputMeter } from '../workflows/throughput.ts'

/** The world that views are read from. */
export interface Sources {
  readonly cluster: Cluster
  readonly eventLogs: EventLogs
  readonly incidents: IncidentMonitor
  readonly monitor: NodeMonitor
  readonly actors: Actors
  readonly requests: Requests
  readonly throughput: ThroughputMeter
  readonly load: Load
  readonly scenarios: ScenarioRunner
  /** Traces that the nodes no longer have. */
  readonly store?: Pick<TraceStore, 'trace'>
  /** The address of a Jaeger UI that has the traces, too. */
  readonly jaeger?: string
  /** Returns undefined until a node is ready, and for a saved recording. */
  readonly collecting?: () => Omit<Collecting, 'stop'> | undefined
}

export interface View<Query extends object = object, Value extends object = object> {
  /** Checks a query from outside. Over HTTP, all values are text. */
  readonly query: z.ZodType<Query>
  /** How often a watched view is read again. Left out: its value never changes. */
  readonly everyMs?: number
  /** Whether this value will never change. Then, the view is not read again. */
  isFinal?(value: Value, query: Query): boolean
  /**
   * Lists that change are records by id, so that a change of one entry is small. `null` has no place in a value: in a
   * merge patch, it removes.
   */
  read(query: Query, sources: Sources): Promise<Value>
}

/** Infers the types of a view from its parts. */
export function view<Query extends object, Value extends object>(
  parts: View<Query, Value>,
): View<Query, Value> {
  return parts
}

/** A reason that the page can show. */
export class Unreadable extends Error {
  readonly status: 400 | 403 | 404 | 503

  constructor(status: Unreadable['status'], detail: string) {
    super(detail)
    this.status = status
  }
}
