/** Follows the event logs of all nodes and of the launcher. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { FoundCluster } from '@synod/cli'
import {
  type ClusterHistory,
  clusterHistoryOf,
  EventLogCache,
  type EventLogNote,
  eventLogNotes,
  type Fault,
} from '@synod/cluster/recording'
import { NodeActivity } from '../availability/activity.ts'
import type { Cluster } from '../cluster/cluster.ts'
import { RecordingReader, recordingUrls } from '../cluster/recording-reader.ts'
import { ResourceHistory } from '../nodes/history.ts'
import { createYielder } from '../traces/yield.ts'
import { Chunks } from './chunks.ts'

/** How long a poll waits for a slow node. The first waits longer, so that the first chart has all nodes. */
const timeoutsMs = { first: 4_000, next: 300 } as const

type NodeAt = FoundCluster['nodes'][number]

interface FollowedLog {
  readonly reader: RecordingReader
  wasRead: boolean
  reading?: Promise<void> | undefined
}

export class EventLogs {
  readonly #cluster: Cluster
  readonly #cache = new EventLogCache()
  readonly #followed = new Map<string, FollowedLog>()
  readonly chunks = new Chunks(this.#cache.seconds)
  /** By node. */
  readonly activity = new Map<string, NodeActivity>()
  #past: ClusterHistory = clusterHistoryOf([])
  #isFirst = true
  readonly resources = new ResourceHistory()

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  /** Whether each log was read to its end, or is unreadable. Until then, a poll may lack a node's history. */
  get isLoaded(): boolean {
    return [...this.#followed.values()].every(({ wasRead }) => wasRead)
  }

  /** Concurrent callers share the reads. */
  async poll(nodes: readonly NodeAt[]): Promise<ClusterHistory> {
    const timeoutMs = this.#isFirst ? timeoutsMs.first : timeoutsMs.next
    await Promise.race([this.readAll(nodes), sleep(timeoutMs)])
    this.#isFirst = false
    return this.#past
  }

  /** Like `poll`, but waits until every node has responded or timed out. */
  async readAll(nodes: readonly NodeAt[]): Promise<ClusterHistory> {
    for (const node of nodes) this.#follow(node.id, node)
    this.#follow('')
    await Promise.all([...this.#followed.values()].map(one => (one.reading ??= this.#read(one))))
    return this.#past
  }

  /** Events before this time have been dropped from memory. */
  get horizonMs(): number {
    return this.#cache.horizonMs
  }

  /** All entries of a short range, oldest first. */
  async notesBetween(
    nodes: readonly NodeAt[],
    fromMs: number,
    toMs: number,
  ): Promise<readonly EventLogNote[]> {
    const read = await Promise.all(nodes.map(node => this.#reader(node).read(fromMs, toMs)))
    return eventLogNotes(read.flatMap(blocks => blocks ?? [])).filter(
      ({ atMs }) => atMs >= fromMs && atMs < toMs,
    )
  }

  #follow(id: string, node?: NodeAt): void {
    if (!this.#followed.has(id)) this.#followed.set(id, { reader: this.#reader(node), wasRead: false })
  }

  /** The launcher has its own event log, which is read if there is no node. */
  #reader(node?: NodeAt): RecordingReader {
    const { launcher, nodeToken } = this.#cluster
    const own = launcher === undefined ? [] : [`${launcher}/api/recording`]
    return new RecordingReader(node ? recordingUrls(node, launcher, { file: 'tape' }) : own, nodeToken)
  }

  #track(notes: readonly EventLogNote[]): void {
    for (const note of notes.filter(({ node }) => node !== '')) {
      if (!this.activity.has(note.node)) this.activity.set(note.node, new NodeActivity())
      this.activity.get(note.node)?.take(note)
    }
  }

  async #read(followed: FollowedLog): Promise<void> {
    const yieldIfDue = createYielder()
    let hasChanged = false
    try {
      for (const block of (await followed.reader.read(0)) ?? []) {
        const notes = eventLogNotes([block])
        hasChanged = this.#cache.take(notes) || hasChanged
        this.chunks.invalidate(notes)
        this.resources.add(notes)
        this.#track(notes)
        await yieldIfDue()
      }
    } finally {
      followed.reading = undefined
      followed.wasRead = true
      const { nowMs } = this.#cluster
      if (hasChanged || this.#past.faults.some(fault => hasExpired(fault, nowMs)))
        this.#past = clusterHistoryOf(this.#cache.notes(), nowMs)
    }
  }
}

/** No process logs the expiry of a fault, so the history changes without a new note. */
function hasExpired({ fromMs, toMs, order: { durationMs } }: Fault, nowMs: number): boolean {
  return toMs === undefined && typeof durationMs === 'number' && fromMs + durationMs <= nowMs
}
