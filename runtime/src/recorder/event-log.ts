/** The event log: infrequent notes, written at once, and retained for hours and across restarts. */
import type { Json } from '../actor.ts'
import { monotonicMs, wallMs } from '../node/clock.ts'
import { excerpt, type Position } from './excerpt.ts'
import { BlockWriter } from './format/block-writer.ts'
import { writeNote } from './note.ts'
import { RingFile } from './ring-file.ts'

const blockBytes = 64 << 10
/** 8 MB for a node. The launcher logs little, but uses a new block at each start. */
const blocks = { node: 128, launcher: 32 } as const
export const nodeEventLogSize = { blockBytes, blocks: blocks.node }

export class EventLog {
  readonly #file: RingFile
  readonly #block: BlockWriter

  constructor(path: string, kind: keyof typeof blocks, about: () => Readonly<Record<string, unknown>>) {
    this.#file = new RingFile(path, blockBytes, blocks[kind])
    this.#block = new BlockWriter({
      words: blockBytes / 4,
      first: this.#file.next,
      clock: { monotonicMs, wallMs },
      sink: this.#file,
      about,
    })
  }

  /** The number of the current block. Its first note cannot refer to earlier ones. */
  get block(): number {
    return this.#block.sequence
  }

  note(actor: string, name: string, attributes: Readonly<Record<string, Json>>): void {
    // The last note may be hours old.
    this.#block.renew()
    writeNote(this.#block, 0, monotonicMs(), actor, name, attributes)
    this.#block.flush()
  }

  read(fromMs: number, toMs: number, after?: Position): Iterable<Uint8Array> {
    return excerpt(this.#file, fromMs, toMs, after)
  }

  close(): void {
    this.#file.close()
  }
}
