/**
 * The recordings of all simulated nodes, in the format of real ones (recorder/README.md). They change nothing: no random
 * number is drawn for them, and no actor sees them.
 *
 * A loss on the way is recorded by the node that should have received the message, even while it is down.
 */
import type { Json } from '../actor.ts'
import type { NodeId } from '../address.ts'
import type { Envelope } from '../kernel/ports.ts'
import { BlockWriter } from '../recorder/format/block-writer.ts'
import { numbersEnd, position } from '../recorder/format/layout.ts'
import { SavedBlocks } from '../recorder/saved-blocks.ts'
import type { MessageSubjects } from '../recorder/subjects.ts'
import { orderOf } from './fault-notes.ts'
import type { SimNode } from './node/sim-node.ts'
import { type Describe, SimRecorder } from './node/sim-recorder.ts'
import { epochMs } from './options.ts'
import { fnv1a } from './random.ts'
import type { World } from './world.ts'

const blockWords = 1 << 16
/** The simulation notes what the launcher of a real cluster would. */
const launcher = '' as NodeId

export interface RecordingOptions {
  readonly describe?: Describe
  readonly maxBytes?: number
}

export class Recording {
  readonly #subjects: MessageSubjects
  readonly #saved: SavedBlocks
  readonly #describe: Describe | undefined
  readonly #recorders = new Map<NodeId, SimRecorder>()
  /** The position of the next message, per direction. */
  readonly #next = new Map<string, number>()
  #world: Pick<World, 'scheduler' | 'random'> | undefined

  /**
   * `subjects`: the messages of the simulated actors. `describe`: tells about requests from outside. `maxBytes`: beyond
   * this size, the oldest blocks are dropped.
   */
  constructor(subjects: MessageSubjects, { describe, maxBytes = 256 << 20 }: RecordingOptions = {}) {
    this.#subjects = subjects
    this.#describe = describe
    this.#saved = new SavedBlocks(blockWords * 4, maxBytes)
  }

  /** How many blocks were dropped. */
  get dropped(): number {
    return this.#saved.dropped
  }

  /** The content of a saved recording, up to now. */
  blocks(): readonly Uint8Array[] {
    for (const recorder of this.#recorders.values()) recorder.flush()
    return this.#saved.all()
  }

  /** The simulation begins. A recording belongs to one. */
  attach(world: Pick<World, 'scheduler' | 'random'>): void {
    if (this.#world !== undefined) throw new Error('this recording belongs to another simulation')
    this.#world = world
    const { scheduler } = world
    const now = () => ({ monotonicMs: scheduler.now, wallMs: epochMs + scheduler.now })
    this.begin({ id: launcher, boot: 0, now })
  }

  begin(process: Pick<SimNode, 'id' | 'boot' | 'now'>): void {
    if (this.#world === undefined) throw new Error('this recording has no simulation')
    const { scheduler, random } = this.#world
    const { id, boot } = process
    this.#recorders.get(id)?.flush()
    const clock = { monotonicMs: () => process.now().monotonicMs, wallMs: () => process.now().wallMs }
    const clockErrorMs = () => clock.wallMs() - epochMs - scheduler.now
    const about = () => ({ node: id, process: `${id}.${boot}`, clockErrorMs: clockErrorMs() })
    const block = new BlockWriter({ words: blockWords, first: 1, clock, sink: this.#saved.sink(id), about })
    const names = random.fork(`recording ${id} ${boot}`)
    this.#recorders.set(id, new SimRecorder(block, this.#subjects, clock.monotonicMs, names, this.#describe))
  }

  of(node: NodeId): SimRecorder | undefined {
    return this.#recorders.get(node)
  }

  /** Messages leave. Returns them with their positions on the link, as they arrive. */
  sent(from: NodeId, to: NodeId, envelopes: readonly Envelope[]): readonly Envelope[] {
    const link = `${from}>${to}`
    const first = this.#next.get(link) ?? -1 - ((fnv1a(link) >>> 0) % numbersEnd)
    this.#next.set(link, position(first, envelopes.length))
    this.of(from)?.sent(envelopes, first)
    return envelopes.map((envelope, index) => ({ ...envelope, cause: position(first, index) }))
  }

  /** Messages arrive, perhaps with gaps between them. */
  received(from: NodeId, to: NodeId, envelopes: readonly Envelope[]): void {
    let first = 0
    let count = 0
    for (const { cause = 0 } of envelopes) {
      if (count > 0 && cause !== position(first, count)) {
        this.of(to)?.received(from, first, count)
        count = 0
      }
      if (count === 0) first = cause
      count++
    }
    if (count > 0) this.of(to)?.received(from, first, count)
  }

  lost(node: NodeId, envelopes: readonly Envelope[], reason: string): void {
    for (const envelope of envelopes) this.of(node)?.lost(envelope, reason)
  }

  /** `of`: a node, `fault`, or `simulation`. */
  note(of: string, name: string, attributes: Readonly<Record<string, Json>>): void {
    this.of(launcher)?.note(of, name, attributes)
  }

  fault(node: string, fault: Readonly<Record<string, unknown>>, isOver: boolean): void {
    const order = orderOf(node, fault)
    if (order === undefined) return
    this.note('fault', isOver || Object.values(fault)[0] === 0 ? 'fault over' : 'fault', order)
  }
}
