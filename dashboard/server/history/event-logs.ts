/** Follows the event logs of all nodes and of the launcher. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { FoundCluster } from '@synod/cluster/cli'
import { type Past, pastOf, TapeMemory, type TapeNote, tapeNotes } from '@synod/cluster/recording'
import type { Cluster } from '../cluster/cluster.ts'
import { RecordingReader } from '../cluster/recording-reader.ts'
import { NodeActivity } from '../incidents/activity.ts'
import { ResourceHistory } from '../nodes/history.ts'
import { breather } from '../traces/yield.ts'
import { Chunks } from './chunks.ts'

/** How long a poll waits for a slow node. The first waits longer, so that the first chart has all nodes. */
const timeoutsMs = { first: 4_000, next: 300 } as const

type NodeAt = FoundCluster['nodes'][number]

interface FollowedLog {
  readonly reader: RecordingReader
  wasRead: boolean
  reading?: Promise<void> | undefined
}

export class Tapes {
  readonly #cluster: Cluster
  readonly #cache = new TapeMemory()
  readonly #followed = new Map<string, FollowedLog>()
  readonly chunks = new Chunks(this.#cache.seconds)
  /** By node. */
  readonly activity = new Map<string, NodeActivity>()
  #past: Past = pastOf([])
  #isFirst = true
  readonly resources = new ResourceHistory()

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  /** Whether each log was read to its end, or is unreadable. Until then, a poll may lack a node's history. */
  get isWhole(): boolean {
    return [...this.#followed.values()].every(({ wasRead }) => wasRead)
  }

  /** Concurrent callers share the reads. */
  async look(nodes: readonly NodeAt[]): Promise<Past> {
    const timeoutMs = this.#isFirst ? timeoutsMs.first : timeoutsMs.next
    await Promise.race([this.readAll(nodes), sleep(timeoutMs)])
    this.#isFirst = false
    return this.#past
  }

  /** Like `poll`, but waits until every node has responded or timed out. */
  async readAll(nodes: readonly NodeAt[]): Promise<Past> {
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
  async told(nodes: readonly NodeAt[], fromMs: number, toMs: number): Promise<readonly TapeNote[]> {
    const read = await Promise.all(nodes.map(node => this.#reader(node.id, node).read(fromMs, toMs)))
    return tapeNotes(read.flatMap(blocks => blocks ?? [])).filter(({ atMs }) => atMs >= fromMs && atMs < toMs)
  }

  #follow(id: string, node?: NodeAt): void {
    if (!this.#followed.has(id)) this.#followed.set(id, { reader: this.#reader(id, node), wasRead: false })
  }

  /** The launcher has its own event log, and also serves those of nodes that are down. */
  #reader(id: string, node?: NodeAt): RecordingReader {
    const { launcher, adminToken } = this.#cluster
    const urls = node === undefined ? [] : [`${node.url}/admin/recording?file=tape`]
    const query = node === undefined ? '' : `?node=${id}&file=tape`
    if (launcher !== undefined) urls.push(`${launcher}/api/recording${query}`)
    return new RecordingReader(id, urls, adminToken)
  }

  #track(notes: readonly TapeNote[]): void {
    for (const note of notes.filter(({ node }) => node !== '')) {
      if (!this.activity.has(note.node)) this.activity.set(note.node, new NodeActivity())
      this.activity.get(note.node)?.take(note)
    }
  }

  async #read(followed: FollowedLog): Promise<void> {
    const yieldIfDue = breather()
    let hasChanged = false
    try {
      for (const block of (await followed.reader.read(0)) ?? []) {
        const notes = tapeNotes([block])
        hasChanged = this.#cache.take(notes) || hasChanged
        this.chunks.forget(notes)
        this.resources.add(notes)
        this.#track(notes)
        await yieldIfDue()
      }
    } finally {
      followed.reading = undefined
      followed.wasRead = true
      if (hasChanged) this.#past = pastOf(this.#cache.notes())
    }
  }
}
