/** [BU43] Rewrites a block stream, so that it reveals only the entries that it contains. */
import {
  type Block,
  type Change,
  decodeBlock,
  EntryCursor,
  encodeBlock,
  keyBytes,
  largeEntryBytes,
  maxKey,
  mergeEntries,
  noBytes,
  type StoredBlock,
} from './block.ts'
import { blockRecord, parseBlocks, type StreamPosition, streamStart } from './block-stream.ts'

/** By key prefix; the prefixes must not overlap. A function returns the new value, or undefined to omit the entry. */
export type EntryEdits = Readonly<Record<string, (value: Uint8Array) => Uint8Array | undefined>>

interface RangeEdit {
  readonly from: Buffer
  readonly to: Buffer
  readonly edit: EntryEdits[string]
}

/** Verifies its input, applies the edits, and replaces fence keys, which can be the keys of deleted entries. */
export class BlockFilter {
  readonly #edits: readonly RangeEdit[]
  readonly #output: Buffer[] = []
  #position: StreamPosition = streamStart
  #digest = 0
  /** Ends at the first key of the next block that has entries. */
  #held: Omit<Block, 'high'> & { readonly source?: StoredBlock | undefined } = {
    low: noBytes,
    entries: noBytes,
  }

  constructor(edits: EntryEdits) {
    this.#edits = Object.entries(edits).map(([prefix, edit]) => {
      const from = keyBytes(prefix)
      return { from, to: Buffer.concat([from, maxKey]), edit }
    })
  }

  /** Whether all blocks have arrived, and match their digest. Only then does the output have one. */
  get isComplete(): boolean {
    return this.#position.isComplete
  }

  /** Returns the next bytes of the output. It keeps no reference to `bytes`. Throws `InvalidData`. */
  push(bytes: Uint8Array): Buffer {
    this.#position = parseBlocks(this.#position, bytes, block => this.#add(block))
    this.#copyHeld()
    return Buffer.concat(this.#output.splice(0))
  }

  #copyHeld(): void {
    const { low, entries, source } = this.#held
    const copy = source?.entries === entries ? decodeBlock(Buffer.from(source.data)) : undefined
    // Edited entries are already a copy.
    this.#held = { low: Buffer.from(low), entries: copy?.entries ?? entries, source: copy }
  }

  #add(source: StoredBlock): void {
    const entries = this.#edited(source)
    const first = new EntryCursor(entries)
    if (first.next()) {
      const key = first.key()
      // As in `splitBlock`, another first byte is a fence, and a large entry has a block of its own.
      const isNewRange = key[0] !== this.#held.low[0] && (key[0] ?? 0) < 0x80
      const isLarge = first.end === entries.length && first.end > largeEntryBytes
      if (isNewRange) this.#emit(key.subarray(0, 1))
      if (isLarge || !isNewRange) this.#emit(key)
      this.#held = { low: this.#held.low, entries, source }
      if (isLarge) this.#emit(Buffer.concat([key, Buffer.alloc(1)]))
    }
    if (source.high.equals(maxKey)) this.#emit(maxKey)
  }

  #edited({ low, high, entries }: Block): Buffer {
    const edits = this.#edits.filter(({ from, to }) => low.compare(to) < 0 && from.compare(high) < 0)
    if (edits.length === 0) return entries
    const changes: Change[] = []
    for (const entry = new EntryCursor(entries); entry.next(); ) {
      const found = edits.find(({ from, to }) => entry.compare(from) >= 0 && entry.compare(to) < 0)
      if (found === undefined) continue
      const before = entry.value()
      const value = found.edit(before)
      if (value !== before) changes.push({ key: entry.key(), value })
    }
    return changes.length === 0 ? entries : Buffer.from(mergeEntries(entries, changes))
  }

  #emit(high: Buffer): void {
    const { low, entries, source } = this.#held
    if (low.equals(high)) return
    const isUnchanged = source?.entries === entries && source.low.equals(low) && source.high.equals(high)
    const data = isUnchanged ? source.data : Buffer.from(encodeBlock({ low, high, entries }))
    this.#digest = (this.#digest + data.readUInt32LE(0)) >>> 0
    this.#output.push(...blockRecord(data, high === maxKey ? this.#digest : undefined))
    this.#held = { low: high, entries: noBytes }
  }
}
