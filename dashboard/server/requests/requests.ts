/**
 * The requests of the last minutes, followed in the recordings of all nodes while somebody looks. Nodes send only what is
 * new, and search nothing.
 */
import type { FoundRequests } from '@synod/cli'
import type { Requested } from '@synod/cli/edge'
import type { RequestQuery } from '@synod/cluster/recording'
import type { Cluster } from '../cluster/cluster.ts'
import { recordedBy } from '../cluster/recorded.ts'
import { RecordingReader, recordingUrls } from '../cluster/recording-reader.ts'
import { SharedPoll } from '../cluster/shared-poll.ts'
import { createYielder } from '../traces/yield.ts'
import { NewestRequests } from './newest-requests.ts'
import { OlderRequests } from './older-requests.ts'

/** Read when somebody looks for the first time: what pages usually show, and a little more. */
const followedMs = 315_000
/** Whoever looks again sooner sees the same. */
const minMs = 900

export interface Found extends FoundRequests {
  /** Nodes whose part is missing. */
  readonly missing: readonly string[]
}

export class Requests {
  readonly #cluster: Cluster
  readonly #readers = new Map<string, RecordingReader>()
  readonly #known = new NewestRequests()
  readonly #older = new OlderRequests(this.#known, async query =>
    (await recordedBy(this.#cluster)).find(query),
  )
  /** The nodes that did not answer. */
  readonly #missing = new SharedPoll(minMs, () => this.#read())

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  /** What is no longer remembered here is searched for by the nodes. */
  async find(query: RequestQuery): Promise<Found> {
    const missing = await this.#missing.get()
    const known = this.#known.find(query)
    return known === undefined ? this.#older.find(query) : { ...known, missing }
  }

  /** Those that are remembered of this time. Undefined if all of it is forgotten. */
  async between(fromMs: number, toMs: number): Promise<readonly Requested[] | undefined> {
    await this.#missing.get()
    return this.#known.between(fromMs, toMs)
  }

  /** Returns the nodes that did not answer. */
  async #read(): Promise<readonly string[]> {
    const { nodes } = await this.#cluster.overview()
    const fromMs = this.#cluster.nowMs - followedMs
    const breathe = createYielder()
    const missing: string[] = []
    for (const [id, { url, state, change }] of Object.entries(nodes)) {
      const reader = this.#readers.get(id) ?? this.#follow(id, url)
      // A request to a hung node would delay the others until its timeout.
      const blocks = state === 'paused' || state === 'silent' ? undefined : await reader.read(fromMs)
      if (blocks === undefined && change !== 'left') missing.push(id)
      for (const block of blocks ?? []) {
        for (const request of block.requests()) this.#known.add(request)
        await breathe()
      }
    }
    this.#known.settle(fromMs)
    return missing
  }

  #follow(id: string, url: string): RecordingReader {
    const { launcher, nodeToken } = this.#cluster
    const reader = new RecordingReader(recordingUrls({ id, url }, launcher, { file: 'requests' }), nodeToken)
    this.#readers.set(id, reader)
    return reader
  }
}
