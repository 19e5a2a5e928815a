/** Connects a `Purger` to the replicas, the files and the peers of a running node. */
import { type GroupQuery, replicaPurgeRequest, replicaType } from '@synod/actors'
import { type DiskStorage, monotonicMs, type Recordings, type RunningNode } from '@synod/runtime/host'
import { actorId, address, type NodeId } from '@synod/runtime/protocol'
import { readLayout, storeFacts } from '../../config/stored-layout.ts'
import type { GossipSubscriber } from '../gossip/gossip.ts'
import type { GossipReport } from '../gossip/messages.ts'
import type { Log } from '../logging/log.ts'
import { type PurgePorts, Purger } from './purger.ts'

export interface PurgedNode {
  readonly folder: string
  readonly recordings: Recordings
  readonly log: Log
  groups(): readonly string[]
  /** Whether the shard map gives this node a replica of the group. */
  hosts(group: string): boolean
  /** Undefined if the node's store is not in its data folder. */
  storage(): DiskStorage | undefined
}

const queryTimeoutMs = 5_000

export class PurgeService implements GossipSubscriber {
  /** Replaced if the node has scheduled backups. */
  watchArchive: PurgePorts['watchArchive'] = () => () => true
  readonly #node: PurgedNode
  readonly #purger: Purger
  /** The latest requests that peers have reported. */
  readonly #reported = new Map<string, number>()
  #running: RunningNode | undefined
  #onTick: (() => void) | undefined

  constructor(node: PurgedNode) {
    const { folder, recordings, storage, log } = node
    this.#node = node
    const ports: PurgePorts = {
      requests: () => this.#requests(group => this.#reported.get(group)),
      appliedSlot: group => this.#replica(group)?.applied,
      watchArchive: () => this.watchArchive(),
      truncateLog: (group, slot) => this.#truncateLog(group, slot),
      purgeStore: async () => (await storage()?.purge()) ?? true,
      purgeState: group => storage()?.purgeState(actorId(replicaType, group)) ?? (() => true),
      purgeRecordings: () => recordings.purge(),
      save: purged => storeFacts(folder, { purged }),
      nowMs: monotonicMs,
      nextTick: () =>
        new Promise(resolve => {
          this.#onTick = resolve
        }),
      log,
    }
    this.#purger = new Purger(ports, readLayout(folder)?.purged ?? {})
  }

  tick(running: RunningNode): void {
    this.#running = running
    this.#onTick?.()
    void this.#purger.tick()
  }

  report(): Pick<GossipReport, 'purges'> {
    const purges = this.#requests(() => undefined)
    return Object.keys(purges).length === 0 ? {} : { purges }
  }

  onReport(_peer: NodeId, { purges = {} }: GossipReport): void {
    for (const [group, request] of Object.entries(purges))
      this.#reported.set(group, Math.max(request, this.#reported.get(group) ?? 0))
  }

  /** A local replica counts even if it lags, because it can purge only what it has applied. */
  #requests(withoutReplica: (group: string) => number | undefined): Record<string, number> {
    const requests: Record<string, number> = {}
    for (const group of this.#node.groups()) {
      const request = this.#replica(group)?.request ?? withoutReplica(group) ?? 0
      if (request > 0) requests[group] = request
    }
    return requests
  }

  #replica(group: string): ReturnType<typeof replicaPurgeRequest> {
    const state = this.#running?.kernel?.state(actorId(replicaType, group))
    // A replica that is restarting or has stopped still has its files.
    if (state === undefined) return this.#node.hosts(group) ? { request: 0, applied: 0 } : undefined
    return replicaPurgeRequest(state)
  }

  async #truncateLog(group: string, slot: number): Promise<boolean> {
    const running = this.#running
    if (running === undefined || this.#replica(group) === undefined) return true
    const query: GroupQuery = { type: 'group.purge', slot }
    const response = await running.ask(address(running.node, replicaType, group), query, queryTimeoutMs)
    return response.outcome === 'answered' && response.result === true
  }
}
