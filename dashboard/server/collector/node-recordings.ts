/** Reads the recordings of one node for the collector. While the node is down, its launcher serves the files. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { BlockReader, Requested } from '@synod/cli/edge'
import type { NodeToken } from '../cluster/node-token.ts'
import { RecordingReader, recordingUrls } from '../cluster/recording-reader.ts'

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
  readonly onError: (what: string, error: unknown) => void
}

export interface TimeRange {
  readonly fromMs: number
  readonly toMs: number
}

/** A node that takes longer delays nobody: its requests are collected in a later round. */
const pollTimeoutMs = 500

export class NodeRecordings {
  readonly id: string
  /** Includes the requests that the iterators of `newRequests` have yielded. */
  progress: Progress | undefined
  #options: NodeRecordingsOptions
  readonly #requests: RecordingReader
  readonly #archive: RecordingReader
  #poll: Promise<readonly BlockReader[] | undefined> | undefined
  #pollBeganMs = 0
  /** Of the last block that was read. */
  #sequence = Number.POSITIVE_INFINITY

  constructor(options: NodeRecordingsOptions) {
    this.id = options.id
    this.progress = options.progress
    this.#options = options
    this.#requests = new RecordingReader([], options.token)
    this.#archive = new RecordingReader([], options.token)
    this.moveTo(options.url)
  }

  moveTo(url: string): void {
    this.#options = { ...this.#options, url }
    this.#requests.urls = this.#urls({ file: 'requests', dashboard: this.#options.dashboard })
    this.#archive.urls = this.#urls({ file: 'kept' })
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
    const [first] = blocks ?? []
    if (blocks === undefined || first === undefined) return []
    // At first, and after the node's file was replaced, blocks may repeat what was read before.
    const isRestart = isWhole(first) && first.sequence <= this.#sequence
    this.#sequence = blocks.at(-1)?.sequence ?? 0
    // The block at which reading stopped is gone.
    if (isRestart && this.progress !== undefined && first.beganMs > this.progress.blockMs)
      this.#requests.missedBlocks++
    return this.#requestsIn(blocks, isRestart)
  }

  /** The requests whose traces the node has archived since the last call. */
  async archivedRequests(): Promise<readonly Requested[]> {
    const blocks = this.#isHung ? undefined : await this.#archive.read(this.#options.fromMs)
    return blocks?.flatMap(block => [...block.requests()].filter(({ kept }) => kept)) ?? []
  }

  /** Undefined if neither the node nor its launcher responds. */
  records(file: 'detail' | 'kept', { fromMs, toMs }: TimeRange): Promise<readonly BlockReader[] | undefined> {
    const urls = this.#urls({ file, trim: 'true' }).slice(this.#isHung ? 1 : 0)
    return new RecordingReader(urls, this.#options.token).read(fromMs, toMs)
  }

  /** A request to a paused node would wait for its whole timeout. */
  get #isHung(): boolean {
    if (!this.#requests.isFirstUrlUp) return true
    return this.#poll !== undefined && performance.now() - this.#pollBeganMs >= pollTimeoutMs
  }

  *#requestsIn(blocks: readonly BlockReader[], isRestart: boolean): Iterable<Requested> {
    const resumed = isRestart ? this.progress : undefined
    const fromMs = isRestart && resumed === undefined ? this.#options.fromMs : 0
    for (const block of blocks) {
      const blockMs = block.beganMs
      if (resumed !== undefined && blockMs < resumed.blockMs) continue
      const known = this.progress?.blockMs === blockMs ? this.progress.requests : 0
      let requests = isWhole(block) ? 0 : known
      try {
        for (const request of block.requests()) {
          if (++requests <= known) continue
          this.progress = { blockMs, requests }
          if (request.atMs + request.tookMs >= fromMs) yield request
        }
      } catch (error) {
        // A power loss can leave a corrupt block, at which every restart would fail again.
        this.#requests.missedBlocks++
        this.#options.onError(`cannot decode the requests of ${this.id}`, error)
      }
    }
  }

  #urls(query: Readonly<Record<string, string>>): string[] {
    return recordingUrls(this.#options, this.#options.launcher, query)
  }
}

/** False if it has only the records that were added since the last read. */
function isWhole({ end, bytes }: BlockReader): boolean {
  return end.words * 4 === bytes
}
