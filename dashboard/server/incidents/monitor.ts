/** Polls the nodes' event logs and updates the incident history, whether or not a browser is open. */
import { setTimeout as sleep } from 'node:timers/promises'
import { outcomeOf } from '@synod/cli'
import { ClusterObserver, type DashboardSettings } from '@synod/cli/edge'
import { isServerError } from '@synod/cluster/recording'
import { nameOfRequest } from '../../shared/request-names.ts'
import { type Evidence, gatherEvidence } from '../availability/evidence.ts'
import { getJson } from '../cluster/ask-node.ts'
import type { Cluster } from '../cluster/cluster.ts'
import { recordedBy } from '../cluster/recorded.ts'
import type { EventLogs } from '../history/event-logs.ts'
import { deriveIncidents } from './derive.ts'
import { updateHistory } from './history.ts'
import { type Incident, minOutageMs, totalOf } from './incident.ts'
import { readInterrupted } from './interrupted.ts'
import { IncidentStore } from './store.ts'

const pollMs = 3_000
const maxTraces = 5
/** An incident that lasts longer gets its example traces before it ends. */
const traceDelayMs = 60_000

const noElection = 'The recordings contain no election yet, so recent incidents may be missing.'

export class IncidentMonitor {
  readonly #cluster: Cluster
  readonly #eventLogs: EventLogs
  readonly #store: IncidentStore
  /** Retained while no node responds. */
  #groups: Evidence['groups'] = {}
  #interrupted: NonNullable<Evidence['interrupted']> = []
  #problem: string | undefined = 'The recordings are still loading, so recent incidents may be missing.'

  constructor(cluster: Cluster, eventLogs: EventLogs, file?: string) {
    this.#cluster = cluster
    this.#eventLogs = eventLogs
    this.#store = new IncidentStore(file)
  }

  /** Oldest first. */
  get all(): readonly Incident[] {
    return this.#store.incidents
  }

  /** Why the history may be incomplete. */
  get problem(): string | undefined {
    return this.#problem ?? this.#store.problem
  }

  async run(nodes: DashboardSettings['nodes']): Promise<never> {
    const { launcher, nodeToken } = this.#cluster
    // The pages' observer would also start consistency checks, which read the data.
    const observer = new ClusterObserver({
      nodes,
      launcher,
      get: (url, timeoutMs) => getJson(url, nodeToken(), timeoutMs),
    })
    for (;;) {
      try {
        const evidence = await this.#gather(observer)
        this.#store.save(updateHistory(this.all, deriveIncidents(evidence, this.all), evidence))
        await this.#addTraces()
        // Detection starts at the first recorded election.
        this.#problem = evidence.past.leads.length === 0 ? noElection : undefined
      } catch (error) {
        this.#problem = `Recent incidents may be missing: ${(error as Error).message}`
      }
      await sleep(pollMs)
    }
  }

  async #gather(observer: ClusterObserver): Promise<Evidence> {
    const sources = { cluster: this.#cluster, eventLogs: this.#eventLogs }
    const evidence = await gatherEvidence(await observer.look(), sources, 'readAll')
    if (Object.keys(evidence.groups).length > 0) this.#groups = evidence.groups
    if (Object.keys(this.#groups).length === 0) throw new Error('no node has responded yet')
    this.#interrupted = await this.#countInterrupted(evidence)
    return { ...evidence, groups: this.#groups, interrupted: this.#interrupted }
  }

  async #countInterrupted({ past, nodes }: Evidence): Promise<NonNullable<Evidence['interrupted']>> {
    const counts = []
    for (const { node, kind, fromMs: atMs } of past.downs) {
      const isFinal = this.all.some(one => one.isFinal && one.fromMs <= atMs && atMs < one.seenMs)
      if (isFinal || !(node in nodes) || (kind !== 'died' && kind !== 'killed')) continue
      const known = this.#interrupted.find(one => one.node === node && one.atMs === atMs)
      const count = known?.count ?? (await readInterrupted(this.#cluster, node, atMs))
      if (count !== undefined) counts.push({ node, atMs, count })
    }
    return counts
  }

  /** The trace store outlives the nodes' request logs, so some IDs are saved. One search per poll limits the load. */
  async #addTraces(): Promise<void> {
    const incident = this.all.findLast(
      ({ fromMs, toMs, seenMs, traces, failed, longestWaitMs }) =>
        (toMs !== undefined || seenMs - fromMs > traceDelayMs) &&
        traces === undefined &&
        totalOf(failed) + longestWaitMs > 0,
    )
    if (incident === undefined) return
    const hasErrors = incident.failed.unavailable + incident.failed.unknown > 0
    const recorded = await recordedBy(this.#cluster)
    const { requests } = await recorded.find({
      fromMs: incident.fromMs,
      toMs: incident.seenMs,
      ...(hasErrors ? { failed: true } : { slowerThanMs: minOutageMs }),
      order: 'longest',
      limit: 200,
    })
    const traces = requests
      // Longer requests have waited for a run, or are background work. Samples round to three digits.
      .filter(one => (hasErrors ? isServerError(one) : one.tookMs < 1.01 * incident.longestWaitMs))
      .sort((one, other) => Number(other.kept) - Number(one.kept))
      .slice(0, maxTraces)
      .map(request => ({
        id: request.traceId,
        atMs: Math.round(request.atMs),
        text: `${nameOfRequest(request).slice(0, 100)}: ${outcomeOf(request)}`,
      }))
    this.#store.save(this.all.map(one => (one === incident ? { ...one, traces } : one)))
  }
}
