/** Follows the tapes of all nodes and of the launcher. */
import { setTimeout as sleep } from 'node:timers/promises'
import { type Past, pastOf, TapeMemory, type TapeNote, tapeNotes } from '@synod/cluster/recording'
import type { Cluster } from '../cluster/cluster.ts'
import { RecordingReader } from '../cluster/recording-reader.ts'
import { NodeActivity } from '../incidents/activity.ts'
import { ResourceHistory } from '../nodes/history.ts'
import { breather } from '../traces/yield.ts'
import { Chunks } from './chunks.ts'

/** The others do not wait longer for a node that does not answer. The first picture should have all of them. */
const patienceMs = { first: 4_000, next: 300 } as const

interface NodeAt {
  readonly id: string
  readonly url: string
}

interface Followed {
  readonly reader: RecordingReader
  isKnown: boolean
  reading?: Promise<void> | undefined
}

export class Tapes {
  readonly #cluster: Cluster
  readonly #memory = new TapeMemory()
  readonly #followed = new Map<string, Followed>()
  readonly chunks = new Chunks(this.#memory.seconds)
  /** By node. */
  readonly activity = new Map<string, NodeActivity>()
  #past: Past = pastOf([])
  #isFirst = true
  readonly resources = new ResourceHistory()

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  /** Whether each tape was read to its end, or cannot be read. Before, a look may lack the past of a node. */
  get isWhole(): boolean {
    return [...this.#followed.values()].every(({ isKnown }) => isKnown)
  }

  /** `nodes`: whose tapes to read. Several callers at once share one look. */
  async look(nodes: readonly NodeAt[]): Promise<Past> {
    const patience = this.#isFirst ? patienceMs.first : patienceMs.next
    await Promise.race([this.readAll(nodes), sleep(patience)])
    this.#isFirst = false
    return this.#past
  }

  /** Like `look`, but waits until every node has responded or timed out. */
  async readAll(nodes: readonly NodeAt[]): Promise<Past> {
    for (const node of nodes) this.#follow(node.id, node)
    this.#follow('')
    await Promise.all([...this.#followed.values()].map(one => (one.reading ??= this.#read(one))))
    return this.#past
  }

  /** Events before this time have been dropped from memory. */
  get horizonMs(): number {
    return this.#memory.horizonMs
  }

  /** All that nodes told in a short time, in the order of time. */
  async told(nodes: readonly NodeAt[], fromMs: number, toMs: number): Promise<readonly TapeNote[]> {
    const read = await Promise.all(nodes.map(node => this.#reader(node.id, node).read(fromMs, toMs)))
    return tapeNotes(read.flatMap(blocks => blocks ?? [])).filter(({ atMs }) => atMs >= fromMs && atMs < toMs)
  }

  #follow(id: string, node?: NodeAt): void {
    if (!this.#followed.has(id)) this.#followed.set(id, { reader: this.#reader(id, node), isKnown: false })
  }

  /** The launcher has a tape of its own, and the files of nodes that are down. */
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

  async #read(followed: Followed): Promise<void> {
    const breathe = breather()
    let isNews = false
    try {
      for (const block of (await followed.reader.read(0)) ?? []) {
        const notes = tapeNotes([block])
        isNews = this.#memory.take(notes) || isNews
        this.chunks.forget(notes)
        this.resources.add(notes)
        this.#track(notes)
        await breathe()
      }
    } finally {
      followed.reading = undefined
      followed.isKnown = true
      if (isNews) this.#past = pastOf(this.#memory.notes())
    }
  }
}
