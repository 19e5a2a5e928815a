/** Interprets the scan of a corrupt state file by the layout of a store (format.ts). */
import { type DamageScan, decode, type LostRange } from '@synod/runtime/protocol'
import { endOfPrefix, headerKey, rowPrefix } from './format.ts'
import type { PlacedRow } from './snapshot.ts'

const rowsEnd = endOfPrefix(rowPrefix)
const portionBytes = 256 << 10

/** Whether the range can hold neither replicated rows nor the header. */
export function isDerived(range: LostRange): boolean {
  const hasHeader = range.from <= headerKey && (range.to === undefined || headerKey < range.to)
  return !hasHeader && lostRows([range]).length === 0
}

/** The parts of these ranges that hold replicated rows, as keys of the store. */
export function lostRows(ranges: readonly LostRange[]): LostRange[] {
  return ranges
    .filter(({ from, to = rowsEnd }) => from < rowsEnd && to > rowPrefix)
    .map(({ from, to = rowsEnd }) => ({
      from: from < rowPrefix ? '' : from.slice(rowPrefix.length),
      to: to < rowsEnd ? to.slice(rowPrefix.length) : undefined,
    }))
}

/** Undefined if the header is lost. */
export function scannedMeta<Meta>(scan: DamageScan): Meta | undefined {
  const { keys, values } = scan.read(headerKey, 1)
  return keys[0] === headerKey ? (decode(values[0] as Uint8Array) as [unknown, Meta])[1] : undefined
}

/** The intact replicated rows, in portions. */
export function* scannedRows(scan: DamageScan): Generator<readonly PlacedRow[]> {
  for (let from: string | undefined = rowPrefix; from !== undefined && from < rowsEnd; ) {
    const { keys, values, next } = scan.read(from, portionBytes)
    yield keys
      .filter(key => key < rowsEnd)
      .map((key, at) => ['', key.slice(rowPrefix.length), decode(Buffer.from(values[at] as Uint8Array))])
    from = next
  }
}
