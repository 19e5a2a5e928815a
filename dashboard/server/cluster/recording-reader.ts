/** Reads a recording of one node, or the launcher's tape: each record once. */

import { type BlockReader, readBlocks, sendRequest } from '@synod/cli/edge'
import type { NodeToken } from './node-token.ts'

/** A node that is starting or overloaded is asked again in the next round. */
const answerWithinMs = 5_000

/** The node's own URL is first. Its launcher serves the files while the node is down. */
export function recordingUrls(
  { id, url }: { readonly id: string; readonly url: string },
  launcher: string | undefined,
  query: Readonly<Record<string, string>>,
): string[] {
  const search = new URLSearchParams(query)
  const own = `${url}/admin/recording?${search}`
  return launcher === undefined ? [own] : [own, `${launcher}/api/recording?${search}&node=${id}`]
}

export class RecordingReader {
  /** Blocks that were replaced before they were read. */
  missedBlocks = 0
  /** Whether the first URL responded to the last read. */
  isFirstUrlUp = true
  urls: readonly string[]
  readonly #adminToken: NodeToken
  readonly #isSampled: boolean
  #last: BlockReader | undefined

  /**
   * `urls`: where to ask for the same recording. The next one is asked if one does not answer. `isSampled`: blocks that
   * ended before `fromMs` are left out every time, not only the first.
   */
  constructor(urls: readonly string[], adminToken: NodeToken, isSampled = false) {
    this.urls = urls
    this.#adminToken = adminToken
    this.#isSampled = isSampled
  }

  /**
   * The blocks that are new since the last time; at first those that reach beyond `fromMs`. `toMs` leaves later blocks
   * for the next time. Undefined if nobody answers.
   */
  async read(fromMs: number, toMs?: number): Promise<readonly BlockReader[] | undefined> {
    const query: Record<string, string> = {}
    if (this.#last === undefined || this.#isSampled) query.from = String(Math.floor(fromMs))
    if (this.#last !== undefined) {
      const { sequence, words, beganAt } = this.#last.end
      Object.assign(query, { after: `${sequence}:${words}`, began: String(beganAt) })
    }
    if (toMs !== undefined) query.to = String(Math.ceil(toMs))
    const bytes = await this.#ask(query)
    if (bytes === undefined) return undefined
    const blocks = [...readBlocks(bytes, this.#last)]
    for (const block of blocks) {
      const gap = block.sequence - (this.#last?.sequence ?? block.sequence) - 1
      this.missedBlocks += Math.max(0, gap)
      this.#last = block
    }
    return blocks
  }

  async #ask(query: Readonly<Record<string, string>>): Promise<Uint8Array | undefined> {
    for (const address of this.urls) {
      const url = new URL(address)
      for (const [name, value] of Object.entries(query)) url.searchParams.set(name, value)
      try {
        const answer = await sendRequest(url, { token: this.#adminToken(), timeoutMs: answerWithinMs })
        if (answer.ok) {
          const bytes = new Uint8Array(await answer.arrayBuffer())
          this.isFirstUrlUp = address === this.urls[0]
          return bytes
        }
        await answer.body?.cancel()
      } catch {
        // The node is down, or ended in the middle of its answer. Its part stays unread until somebody answers.
      }
    }
    this.isFirstUrlUp = false
    return undefined
  }
}
