/** Reads the recordings of one node for the collector. While the node is down, its launcher serves the files. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { BlockReader, Requested } from '@synod/cluster/edge'
import type { NodeToken } from '../cluster/node-token.ts'
import { RecordingReader } from '../cluster/recording-reader.ts'

/** How far a node's requests have been read: the start of a block by the node's clock, and the requests of that block. */
export interface Progress {
  readonly blockMs: number
  readonly requests: number
}

export interface NodeRecordingsOptions {
  readonly id: string
  readonly url: string
  readonly launcher: string | undefined
  /** The URL of this dashboard. The node names it in its error messages. */
  readonly dashboard: string
  readonly token: NodeToken
  /** Of an earlier process. Without it, reading starts at `fromMs`. */
  readonly progress: Progress | undefined
  readonly fromMs: number
}

export interface TimeRange {
  readonly fromMs: number
  readonly toMs: number
}

/** A node that takes longer delays nobody: its requests are collected in a later round. */
const pollTimeoutMs = 500

export class NodeRecordings {
  readonly id: string
  readonly url: string
  /** Includes the requests that the iterators of `newRequests` have yielded. */
  progress: Progress | undefined
  readonly #options: NodeRecordingsOptions
  readonly #requests: RecordingReader
  readonly #archive: RecordingReader
  #poll: Promise<readonly BlockReader[] | undefined> | undefined
  #pollBeganMs = 0
  #hasRead = false

  constructor(options: NodeRecordingsOptions) {
    this.id = options.id
    this.url = options.url
    this.progress = options.progress
    this.#options = options
    this.#requests = this.#reader({ file: 'requests', dashboard: options.dashboard })
    this.#archive = this.#reader({ file: 'kept' })
  }

  /** Blocks that were overwritten or purged before they were read. */
  get missedBlocks(): number {
    return this.#requests.missedBlocks
  }

  /** The requests that have ended since the last call, in that order. They are decoded on demand. */
  async newRequests(): Promise<Iterable<Requested>> {
    const { progress, fromMs } = this.#options
    if (this.#poll === undefined) this.#pollBeganMs = performance.now()
    this.#poll ??= this.#requests.read(progress?.blockMs ?? fromMs)
    const timeout = sleep(pollTimeoutMs, 'late' as const, { ref: false })
    const blocks = await Promise.race([this.#poll, timeout]).catch(error => {
      this.#poll = undefined
      throw error
    })
    if (blocks === 'late') return []
    this.#poll = undefined
    if (blocks === undefined) return []
    const isFirst = !this.#hasRead
    this.#hasRead = true
    // The block at which the previous process stopped has been overwritten since.
    if (isFirst && progress !== undefined && (blocks[0]?.beganMs ?? 0) > progress.blockMs)
      this.#requests.missedBlocks++
    return this.#requestsIn(blocks, isFirst)
  }

  /** The requests whose traces the node has archived since the last call. */
  async archivedRequests(): Promise<readonly Requested[]> {
    const blocks = this.#isHung ? undefined : await this.#archive.read(this.#options.fromMs)
    return blocks?.flatMap(block => [...block.requests()].filter(({ kept }) => kept)) ?? []
  }

  /** Undefined if neither the node nor its launcher responds. */
  records(file: 'detail' | 'kept', { fromMs, toMs }: TimeRange): Promise<readonly BlockReader[] | undefined> {
    return this.#reader({ file, trim: 'true' }, this.#isHung).read(fromMs, toMs)
  }

  /** A request to a paused node would wait for its whole timeout. */
  get #isHung(): boolean {
    if (!this.#requests.isFirstUrlUp) return true
    return this.#poll !== undefined && performance.now() - this.#pollBeganMs >= pollTimeoutMs
  }

  *#requestsIn(blocks: readonly BlockReader[], isFirst: boolean): Iterable<Requested> {
    const resumed = isFirst ? this.#options.progress : undefined
    const fromMs = isFirst && resumed === undefined ? this.#options.fromMs : 0
    for (const block of blocks) {
      const blockMs = block.beganMs
      if (resumed !== undefined && blockMs < resumed.blockMs) continue
      const known = this.progress?.blockMs === blockMs ? this.progress.requests : 0
      // Only the first read repeats the start of a block.
      let requests = isFirst ? 0 : known
      for (const request of block.requests()) {
        if (++requests <= known) continue
        this.progress = { blockMs, requests }
        if (request.atMs + request.tookMs >= fromMs) yield request
      }
    }
  }

  #reader(query: Readonly<Record<string, string>>, skipsNode = false): RecordingReader {
    const { id, url, launcher, token } = this.#options
    const search = new URLSearchParams(query)
    const urls = skipsNode ? [] : [`${url}/admin/recording?${search}`]
    if (launcher !== undefined) urls.push(`${launcher}/api/recording?${search}&node=${id}`)
    return new RecordingReader(id, urls, token)
  }
}
