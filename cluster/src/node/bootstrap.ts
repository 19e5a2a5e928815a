/**
 * Decides which history a node belongs to. A node with data knows. An empty one adopts the history of the first peer that
 * has data, or restores a backup together with the other members (../backup/SPEC.md, BU30 to BU33).
 */
import { monotonicMs, type NodeOptions, type RunningNode, type Storage } from '@synod/runtime/host'
import { nodeId } from '@synod/runtime/protocol'
import { restoredVersion, restoreInto } from '../backup/restore.ts'
import { decideRestore, type RestoreView } from '../backup/restore-decision.ts'
import { logRestore } from '../backup/restore-report.ts'
import { securityWarnings } from '../backup/security.ts'
import { formatTimestamp } from '../backup/time-format.ts'
import { firstIncarnation, newTimeline } from '../backup/timeline.ts'
import type { NodeConfig } from '../config/config.ts'
import type { History, HistoryTerms, RestoredTimeline, RestoreOffer } from '../config/history.ts'
import { mapOf } from '../config/shard-map.ts'
import { storeFacts } from '../config/stored-layout.ts'
import type { ClusterVersion } from './cluster-version/cluster-version.ts'
import type { Log } from './logging/log.ts'
import type { OpenData } from './open-data.ts'
import type { PendingRestore } from './prepare-restore.ts'

type EmptyStore = Parameters<NonNullable<NodeOptions['initialize']>>[0]

/** Several times the longest pause between two attempts to dial a peer. */
const graceMs = 3_000

export class Bootstrap implements History {
  readonly #config: NodeConfig
  readonly #data: OpenData
  readonly #clusterVersion: ClusterVersion
  readonly #log: Log
  readonly #offers = new Map<string, RestoreOffer>()
  /** Member discovery can report these before they have a link, and so before they say what they saw of this node. */
  readonly #peersWithData = new Set<string>()
  #pending: PendingRestore | undefined
  /** Cleared after its only call. */
  #onRefused: ((refusal: string) => void) | undefined
  /** Undefined while no node with data is known. It has no id if the cluster was never restored. */
  #history: Pick<HistoryTerms, 'id' | 'timeline'> | undefined
  #storage: Storage | undefined
  #responses = { count: 0, sinceMs: monotonicMs() }

  constructor(
    config: NodeConfig,
    data: OpenData,
    clusterVersion: ClusterVersion,
    log: Log,
    hopeless?: (why: string) => void,
  ) {
    this.#onRefused = refusal => {
      log('error', refusal, {})
      hopeless?.(refusal)
    }
    this.#config = config
    this.#data = data
    this.#clusterVersion = clusterVersion
    this.#log = log
    const { isNew, map, timeline } = data
    if (!isNew) this.#history = { id: map.isNamed ? undefined : map.id, timeline }
    this.#pending = data.takeRestore()
    if (this.#pending !== undefined) this.#offers.set(config.node, offerOf(this.#pending))
  }

  /** Undefined if the cluster was never restored, or if this node has not met it yet. */
  timeline(): RestoredTimeline | undefined {
    return this.#history?.timeline
  }

  /** For `SecondClusterPorts`. A node that received the timeline from its peers has another incarnation. */
  restoredPoint(storage: Storage | undefined): string | undefined {
    const timeline = this.timeline()
    if (timeline === undefined || timeline.takeover?.mark !== undefined) return undefined
    const first = firstIncarnation(timeline, nodeId(this.#config.node))
    return storage?.identity()?.incarnation === first ? timeline.restorePoint : undefined
  }

  get #isEmpty(): boolean {
    return this.#data.isNew && this.#storage?.identity() === undefined
  }

  get #emptyTerms(): HistoryTerms {
    return { isNew: true, ...(this.#data.isDrill && { isDrill: true }) }
  }

  announced(): HistoryTerms {
    return this.#isEmpty
      ? { ...this.#emptyTerms, restore: this.#offers.get(this.#config.node) }
      : this.required()
  }

  required(): HistoryTerms {
    return this.#history ?? (this.#isEmpty ? this.#emptyTerms : {})
  }

  met(peer: string, { id, timeline, isNew, restore }: HistoryTerms): void {
    if (restore === undefined) this.#offers.delete(peer)
    else this.#offers.set(peer, restore)
    if (isNew) this.#peersWithData.delete(peer)
    else if (this.#isEmpty) this.#peersWithData.add(peer)
    if (isNew || this.required().isNew !== true) return
    if (id !== undefined) {
      storeFacts(this.#data.folder, { id, ...(timeline && { timeline }) }, ['isNamed'])
      this.#clusterVersion.clusterId.adoptRestored(id)
    }
    this.#history = { id, timeline }
  }

  /** For `NodeOptions.initialize`. */
  initialize(store: EmptyStore): string | undefined {
    this.#storage = store.storage
    const view = this.#view(store)
    const decision = decideRestore(view)
    if (decision.action === 'wait') {
      const { problem, refusal } = this.#pending ?? {}
      if (refusal !== undefined) return this.#refuse(view, refusal)
      return problem === undefined ? decision.reason : `${decision.reason}. On this node: ${problem}`
    }
    if (decision.action === 'join') return undefined
    this.#restore(store.storage)
    if (store.begin)
      this.#log('warn', 'remove --begin now: with it, a majority that loses its disks restores again', {})
    return undefined
  }

  /** [BU140] The node keeps waiting, because a member that it does not know may still bring the data. */
  #refuse({ absent, unheard = [], isGraceOver }: RestoreView, refusal: string): string {
    const awaited = [...new Set([...absent, ...unheard])].join(', ')
    if (awaited !== '')
      return `this node waits for ${awaited}, which may have its data. Unless one does: ${refusal}`
    if (!isGraceOver) return refusal
    this.#onRefused?.(refusal)
    this.#onRefused = undefined
    return refusal
  }

  /** Resolves when the node takes part and its folder says so. */
  async complete(running: RunningNode): Promise<void> {
    await running.whenReady
    if (this.#pending !== undefined && this.#pending.refusal === undefined) {
      this.#log(
        'warn',
        'the backup was not restored: the cluster exists, and this node gets its data from it',
        {},
      )
    }
    this.#pending = undefined
    this.#data.discardRestore()
    if (this.#data.isNew) storeFacts(this.#data.folder, {}, ['mayBeEmpty'])
  }

  #view({ counted, remembering, seen, begin }: EmptyStore): RestoreView {
    const { node, members, later = [] } = this.#config
    const { groups, registers = {} } = this.#data.map
    const nowMs = monotonicMs()
    if (counted.length !== this.#responses.count) this.#responses = { count: counted.length, sinceMs: nowMs }
    const timeline = this.timeline()
    const first = timeline && firstIncarnation(timeline, nodeId(node))
    const exists = this.#history !== undefined || remembering.length > 0
    const sets = Object.values(registers).flat()
    return {
      node,
      founders: members.map(({ id }) => id),
      groups: [
        ...Object.values(groups).map(group => group.members),
        ...sets.map(set => Object.keys(set.votes)),
      ],
      absent: [...members, ...later]
        .map(({ id }) => nodeId(id))
        .filter(id => id !== node && !counted.includes(id)),
      unheard: [...this.#peersWithData].filter(id => id !== node && !counted.includes(nodeId(id))),
      hasWitness: remembering.length > 0,
      offers: this.#offers,
      existing: exists ? { restorePoint: timeline?.restorePoint } : undefined,
      isUnseen: seen.length === 0,
      hadData: seen.some(({ incarnation, turn }) => incarnation !== first || turn > 0),
      isGraceOver: nowMs - this.#responses.sinceMs >= graceMs,
      awaitsContact: this.#data.awaitsContact,
      begin,
    }
  }

  #restore(storage: Storage): void {
    const { staged, takeover, pausesRuns, report } = this.#pending ?? {}
    if (staged === undefined || report === undefined)
      throw new Error('only a node that has offered a restore point restores it')
    const { cluster, data, node } = this.#config
    const timeline = this.timeline() ?? newTimeline(staged.begin, Date.now(), takeover, pausesRuns)
    logRestore(this.#log, report, timeline.name)
    for (const warning of securityWarnings(staged.begin, this.#config, staged.enabledTokens))
      this.#log('warn', warning, {})
    restoreInto(storage, staged, {
      cluster,
      data,
      node: nodeId(node),
      map: mapOf(this.#config),
      timeline,
    })
    this.#clusterVersion.restored(timeline.id, restoredVersion(staged.begin, timeline.takeover))
    this.#history = { id: timeline.id, timeline }
    this.#pending = undefined
  }
}

function offerOf({ staged }: PendingRestore): RestoreOffer {
  return staged === undefined
    ? {}
    : { restorePoint: staged.begin.id, time: formatTimestamp(staged.begin.madeMs) }
}
