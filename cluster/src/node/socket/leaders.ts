/**
 * [GW41] The leaders that the replicas on this node know. A replica takes part in every election. A session knows a leader
 * only from responses, and until then takes the preferred member for it.
 */
import { isDeepStrictEqual } from 'node:util'
import {
  type Leadership,
  type RoutesAnswer,
  replicaLeadership,
  replicaType,
  sessionMap,
  withLeadershipListener,
} from '@synod/actors'
import { type ActorId, actorId, type NodeId, type Placement } from '@synod/runtime/protocol'

/** What a node sends to subscribed clients. Each report replaces the previous one. */
export interface LeaderReport {
  readonly type: 'leaders'
  readonly node: NodeId
  /** The groups that have a replica on this node which knows its leader. */
  readonly groups: Readonly<Record<string, Leadership>>
}

/** `elected`: the groups of the report that have another leader or ballot than before. */
type Listener = (report: LeaderReport, elected: readonly (readonly [string, Leadership])[]) => void

/** The elections of several groups share one report. */
const refreshDelayMs = 25

export class LocalLeaders {
  readonly #listeners = new Set<Listener>()
  #read: (() => LeaderReport['groups']) | undefined
  #report: LeaderReport
  #timer: NodeJS.Timeout | undefined

  constructor(node: NodeId) {
    this.#report = { type: 'leaders', node, groups: {} }
  }

  get report(): LeaderReport {
    return this.#report
  }

  start(read: () => LeaderReport['groups']): void {
    this.#read = read
    this.#refresh()
  }

  stop(): void {
    this.#read = undefined
    clearTimeout(this.#timer)
  }

  /** Returns the function that unsubscribes. */
  subscribe(listener: Listener): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  /** Called when a leader may have changed. */
  readonly onChange = (): void => {
    if (this.#read !== undefined) this.#timer ??= setTimeout(() => this.#refresh(), refreshDelayMs).unref()
  }

  /** Makes an actor call `onChange`. */
  readonly observe = (placement: Placement): Placement => withLeadershipListener(placement, this.onChange)

  /** [EX14] Corrects the session's beliefs by the replicas on this node. This node is removed where it no longer leads. */
  corrected(routes: RoutesAnswer): RoutesAnswer {
    const { node, groups } = this.#report
    const leaders = Object.fromEntries(Object.entries(routes.leaders).filter(([, leader]) => leader !== node))
    for (const [group, { leader }] of Object.entries(groups)) leaders[group] = leader
    return { ...routes, leaders }
  }

  #refresh(): void {
    this.#timer = undefined
    const previous = this.#report.groups
    const groups = this.#read?.() ?? previous
    if (isDeepStrictEqual(groups, previous)) return
    this.#report = { ...this.#report, groups }
    const elected = Object.entries(groups).filter(([group, now]) => !isDeepStrictEqual(now, previous[group]))
    for (const listener of this.#listeners) listener(this.#report, elected)
  }
}

/** `actors` is undefined until the node has started them. */
export function readLeaders(actors: { state(id: ActorId): unknown } | undefined): LeaderReport['groups'] {
  const groups: Record<string, Leadership> = {}
  const session = actors?.state(actorId('session', 'main'))
  if (session === undefined) return groups
  for (const group of Object.keys(sessionMap(session).groups)) {
    const leadership = replicaLeadership(actors?.state(actorId(replicaType, group)))
    if (leadership !== undefined) groups[group] = leadership
  }
  return groups
}
