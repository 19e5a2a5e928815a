/** All that views are read from, and that actions change. */
import { Load } from './actions/load.ts'
import { ScenarioRunner } from './actions/scenarios.ts'
import { Actors } from './actors/actors.ts'
import type { Cluster } from './cluster/cluster.ts'
import { EventLogs } from './history/event-logs.ts'
import { IncidentMonitor } from './incidents/monitor.ts'
import { NodeMonitor } from './nodes/monitor.ts'
import { Requests } from './requests/requests.ts'
import type { Sources } from './views/view.ts'
import { ThroughputMeter } from './workflows/throughput.ts'

export function sourcesOf(
  cluster: Cluster,
  known: Pick<Sources, 'store' | 'jaeger' | 'collecting'> = {},
  incidentFile?: string,
): Sources {
  // Viewers see what these collect.
  const shared = cluster.asViewer()
  const eventLogs = new EventLogs(shared)
  return {
    ...known,
    cluster,
    eventLogs,
    incidents: new IncidentMonitor(shared, eventLogs, incidentFile),
    // It needs the operator token to redact it from the log of a node that is down.
    monitor: new NodeMonitor(cluster),
    actors: new Actors(shared),
    requests: new Requests(shared),
    throughput: new ThroughputMeter(),
    load: new Load(cluster),
    scenarios: new ScenarioRunner(cluster),
  }
}
