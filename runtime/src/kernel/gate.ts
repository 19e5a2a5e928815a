/**
 * The output gate (KN30). The messages, replies and notes of an actor wait until its own rows are durable, also those to
 * actors of this node. So no other actor depends on a row that a crash would lose, and no other actor has to wait.
 */
import type { ActorId } from '../address.ts'
import type { Write } from '../storage/storage.ts'
import type { Cell } from './cell.ts'

/** The rows of one commit, and the effects that wait for it. */
export class Batch {
  writes: Write[] = []
  held: (() => void)[] = []
  /** An estimate, of both. */
  bytes = 0
  isDurable = false
}

/** The closure and list entry of a held effect, or the object of a write. */
const overheadBytes = 128

export class Gate {
  /** Collects rows until the next commit begins. */
  open: Batch = new Batch()
  committing: Batch | undefined

  /** Once it is durable, all rows so far are. */
  get latest(): Batch | undefined {
    return this.open.writes.length > 0 ? this.open : this.committing
  }

  /** Oldest first. */
  pendingWrites(actor: ActorId): Write[] {
    return [this.committing, this.open].flatMap(
      batch => batch?.writes.filter(one => one.actor === actor) ?? [],
    )
  }

  add(write: Write): void {
    this.open.writes.push(write)
    this.open.bytes += overheadBytes + ('key' in write ? estimateBytes(write.value) : 0)
  }

  /** [KN24] An actor that starts may have read rows that are not durable yet. */
  closeIfPending(cell: Cell): void {
    cell.awaits = [this.open, this.committing].find(batch => batch?.writes.some(one => one.actor === cell.id))
  }

  /** The commit for which the effects of this actor must wait. */
  awaitedBy({ awaits }: Cell): Batch | undefined {
    return awaits?.isDurable === false ? awaits : undefined
  }

  hold(batch: Batch, payload: unknown, effect: () => void): void {
    batch.held.push(effect)
    batch.bytes += overheadBytes + estimateBytes(payload)
  }

  /** Returns the batch to commit. */
  seal(): Batch {
    this.committing = this.open
    this.open = new Batch()
    return this.committing
  }

  /** The batch is durable. Performs its effects in their order. */
  release(batch: Batch): void {
    const { held } = batch
    this.committing = undefined
    // An idle actor keeps its last batch.
    batch.isDurable = true
    batch.writes = []
    batch.held = []
    for (const effect of held) effect()
  }
}

const maxDepth = 6
/** Longer arrays are estimated from this many items. */
const sampledItems = 16
const itemBytes = 8

/** The approximate size of plain data in memory. */
export function estimateBytes(value: unknown, depth = 0): number {
  if (typeof value === 'string') return itemBytes + value.length
  if (typeof value !== 'object' || value === null || depth === maxDepth) return itemBytes
  if (ArrayBuffer.isView(value)) return itemBytes + value.byteLength
  let bytes = itemBytes
  if (Array.isArray(value)) {
    const step = Math.ceil(value.length / sampledItems)
    for (let at = 0; at < value.length; at += step) bytes += step * estimateBytes(value[at], depth + 1)
  } else for (const name in value) bytes += estimateBytes((value as Record<string, unknown>)[name], depth + 1)
  return bytes
}
