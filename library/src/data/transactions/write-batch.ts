/** [TB4] Merges the operations of consecutive transactions into one commit: each row's first condition and last write. */
import { defaultSessionLimits, mayChange, type Operation, sizeOf } from '@synod/actors'
import { type Found, hasRanges } from '@synod/cluster/client/optimistic-retry.ts'
import { actorIn } from '../model/actors/keys.ts'
import { mergedLabels } from '../model/indexes/labels.ts'

export type RowOperation = Extract<Operation, { op: 'check' | 'put' | 'delete' }>

interface Entry {
  readonly merged: RowOperation
  /** The last write, or else the first check. */
  readonly source: RowOperation
  readonly bytes: number
}

/** Below the limit of one value, so a later write cannot hide an oversized one. */
const maxBytes = 512 << 10
const absent: Found = { value: null, version: 0 }

export class WriteBatch {
  readonly #rows: Map<string, Found>
  readonly #entries = new Map<string, Entry>()
  /** [TX59] They precede all writes in the commit. */
  readonly #rangeChecks: RowOperation[] = []
  readonly #nextVersion: () => number
  #bytes = 0

  /** `nextVersion`: for uncommitted writes. It is negative, and unique across batches. */
  constructor(rows: Iterable<readonly [string, Found]>, nextVersion: () => number) {
    this.#rows = new Map(rows)
    this.#nextVersion = nextVersion
  }

  /** The row after the transactions so far, if the batch knows it. */
  get(key: string): Found | undefined {
    return this.#rows.get(key)
  }

  /** Whether a transaction has read what it would read at the end of this batch. The commit validates unknown rows. */
  isCurrent(operations: readonly RowOperation[]): boolean {
    // A query and a method can read a row at different times, and the merged commit would check only the first version.
    const read = new Map<string, number>()
    return operations.every(({ key, version }) => {
      if (version === undefined) return true
      const current = this.#rows.get(key)?.version ?? this.#entries.get(key)?.merged.version ?? read.get(key)
      read.set(key, version)
      return current === undefined ? version >= 0 : version === current
    })
  }

  /** [TB15] Whether the batch has changed a range that a transaction reads. Indexes do not show that before the commit. */
  changesRangeOf(operations: readonly RowOperation[]): boolean {
    const ranges = operations.flatMap(one => (one.op === 'check' ? (one.ranges ?? []) : []))
    if (ranges.length === 0) return false
    return [...this.#entries.values()].some(({ merged: write }) => {
      if (write.op === 'check') return false
      const type = actorIn(write.key)?.type
      return ranges.some(range => range.type === type && mayChange(write.indexLabels, range.index, range))
    })
  }

  /** Appends a transaction that is current. Returns false, and changes nothing, if it does not fit. */
  add(operations: readonly RowOperation[]): boolean {
    const sizes = operations.map(one => one.key.length + (one.op === 'put' ? sizeOf(one.value) : 0))
    if (sizes.reduce((sum, bytes) => sum + bytes, this.#bytes) > maxBytes) return false
    if (this.#rangeChecks.length + this.#entries.size + operations.length > defaultSessionLimits.operations)
      return false
    for (const [at, source] of operations.entries()) {
      if (hasRanges(source)) this.#rangeChecks.push(source)
      else this.#merge(source, sizes[at] ?? 0)
    }
    return true
  }

  #merge(source: RowOperation, bytes: number): void {
    const { key } = source
    const earlier = this.#entries.get(key)
    if (earlier !== undefined && source.op === 'check') return
    const merged =
      earlier === undefined
        ? source
        : withCondition(withLabels(source, earlier.merged), earlier.merged.version)
    this.#entries.set(key, { merged, source, bytes })
    this.#bytes += bytes - (earlier?.bytes ?? 0)
    if (source.op === 'put') this.#rows.set(key, { value: source.value, version: this.#nextVersion() })
    if (source.op === 'delete') this.#rows.set(key, absent)
  }

  get operations(): readonly RowOperation[] {
    return [...this.#rangeChecks, ...Array.from(this.#entries.values(), ({ merged }) => merged)]
  }

  /** For each of `operations`, the operation of a transaction that it stands for. */
  get sources(): readonly RowOperation[] {
    return [...this.#rangeChecks, ...Array.from(this.#entries.values(), ({ source }) => source)]
  }
}

/** [TQ3] The labels of a write describe its change to the uncommitted row, but the group needs the change to the stored one. */
function withLabels(write: RowOperation, earlier: RowOperation): RowOperation {
  if (write.op === 'check' || earlier.op === 'check' || write.indexLabels === undefined) return write
  return { ...write, indexLabels: mergedLabels(earlier.indexLabels ?? [], write.indexLabels) }
}

function withCondition({ version: _, ...write }: RowOperation, version: number | undefined): RowOperation {
  return version === undefined ? write : { ...write, version }
}

export function writtenKeys(operations: readonly RowOperation[]): string[] {
  return operations.filter(({ op, version }) => op !== 'check' && version !== undefined).map(({ key }) => key)
}
