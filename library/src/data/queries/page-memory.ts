/** [OQ71, OQ72] Counts the bytes of pages while they are read, in all their groups and in the whole process. */

import { oldLimitBytes } from '@synod/cluster/node/capacity/heap-limit.ts'
import type { Environment } from '../model/environment.ts'
import { CallQueue } from '../store/call-queue.ts'
import type { PageRequest } from './remote-selection.ts'
import { cutTogether, fillPage, type Selection } from './selection.ts'

/** Reads the part of a page that lies in one group. */
export type SelectPart = (request: PageRequest) => Selection | Promise<Selection>

/** Small pages are bounded by admission control, like other calls. */
const smallBytes = 256 << 10
const sharedBytes = oldLimitBytes() / 32
const mustWait = Symbol('must wait')

export class PageMemory {
  /** For the pages that do not fit into `sharedBytes`. */
  readonly #queue: CallQueue
  readonly #environment: Environment
  #bytes = 0

  constructor(environment: Environment) {
    this.#environment = environment
    this.#queue = new CallQueue(environment.nowMs, 1)
  }

  /** Throws `Unavailable` if the page cannot have its turn in time. */
  async select(request: PageRequest, parts: readonly SelectPart[]): Promise<Selection[]> {
    try {
      return await this.#select(request, parts, false)
    } catch (error) {
      if (error !== mustWait) throw error
      // It starts again, because the rows of waiting pages would add up.
      return this.#queue.run(request.caller, async () => {
        // The caller of the previous page first gets the chance to drop it.
        await this.#environment.sleep(0)
        return this.#select(request, parts, true)
      })
    }
  }

  async #select(request: PageRequest, parts: readonly SelectPart[], isQueued: boolean): Promise<Selection[]> {
    const current = new Map<SelectPart, Selection>()
    let [countedBytes, isOver] = [0, false]
    const onBatch = (part: SelectPart, selection: Selection): void => {
      if (isOver) throw mustWait
      const bytes = cutTogether([...current.set(part, selection).values()])
      if (isQueued) return
      this.#bytes += bytes - countedBytes
      countedBytes = bytes
      if (bytes > smallBytes && this.#bytes > sharedBytes) throw mustWait
    }
    try {
      for (;;) {
        const selections = await Promise.all(
          parts.map(async part => part({ ...request, onBatch: selection => onBatch(part, selection) })),
        )
        // Writes to one group may have removed the rows for which another one was cut.
        if (fillPage(selections, request.limit)) return selections
        current.clear()
      }
    } finally {
      isOver = true
      this.#bytes -= countedBytes
    }
  }
}
