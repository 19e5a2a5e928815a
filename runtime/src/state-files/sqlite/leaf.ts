/**
 * [DF50, DF51] Parses the rows of a state file's tables from a leaf page that may contain any bytes. The number and types
 * of a row's columns identify its table. See https://www.sqlite.org/fileformat2.html#b_tree_pages.
 */
import { crc32 } from 'node:zlib'
import { flippedBit, isOneBit } from '../../storage/checksum.ts'
import { isSealed, seal } from '../block.ts'
import type { RawPages } from './pages.ts'
import { pageBytes } from './schema.ts'

export interface Cell {
  readonly table: 'head' | 'blocks' | 'checksums'
  readonly id: number
  readonly offset: number
  /** Within the page. */
  readonly bytes: number
  /** The last column. */
  readonly data: Buffer
}

export interface Leaf {
  readonly cells: readonly Cell[]
  /** The bit of the page that had to be flipped back. */
  readonly flipped: number | null
}

const leafType = 13
const headerBytes = 8
/** The payload length, the rowid and the record header. */
const maxCellHeaderBytes = 20
/** Bounds the search for a flipped bit. */
const maxSearchedCells = 64
/**
 * Up to this length, CRC-32 cannot mistake two flipped bits for one, and mistakes random damage for one flipped bit
 * with a probability of at most 0.002%.
 */
const maxCorrectedBytes = 11_450

/** Other kinds of pages have no cells. The `data` of a cell may still be damaged. */
export function readLeaf(pages: RawPages, number: number): Leaf {
  const page = pages.read(number)
  const typeError = page.readUInt8(0) ^ leafType
  if (typeError !== 0 && !isOneBit(typeError)) return { cells: [], flipped: null }
  const cells = cellsOf(pages, page)
  if (isIntact(page, cells)) return { cells, flipped: null }
  if (typeError !== 0) return { cells: [], flipped: null }
  for (const at of structuralBytes(page, cells)) {
    for (let bit = 8 * at; bit < 8 * at + 8; bit++) {
      const corrected = cellsOf(pages, flip(page, bit))
      if (isIntact(page, corrected)) return { cells: corrected, flipped: bit }
      flip(page, bit)
    }
  }
  return { cells, flipped: null }
}

export function flip(page: Buffer, bit: number | null): Buffer {
  if (bit !== null) page.writeUInt8(page.readUInt8(bit >> 3) ^ (1 << (bit & 7)), bit >> 3)
  return page
}

/** Corrects one flipped bit in place. Returns whether `data` matches its checksum afterwards. */
export function correct(data: Buffer): boolean {
  const difference = data.readUInt32LE(0) ^ crc32(data.subarray(4))
  if (difference === 0) return true
  if (data.length > maxCorrectedBytes) return false
  if (isOneBit(difference)) return isSealed(seal(data))
  const found = flippedBit(data.length - 4, difference)
  return found !== undefined && isSealed(flip(data, 8 * (4 + found.at) + Math.log2(found.mask)))
}

function cellOffsets(page: Buffer): number[] {
  const length = Math.min(page.readUInt16BE(3), (pageBytes - headerBytes) / 2)
  return Array.from({ length }, (_, at) => page.readUInt16BE(headerBytes + 2 * at))
}

function cellsOf(pages: RawPages, page: Buffer): Cell[] {
  return [...new Set(cellOffsets(page))].flatMap(offset => readCell(pages, page, offset) ?? [])
}

function isValid({ table, data }: Cell): boolean {
  return table === 'checksums' || isSealed(data)
}

/** Whether valid cells and free space account for every byte of the page's content area. */
function isIntact(page: Buffer, cells: readonly Cell[]): boolean {
  let end = cells.reduce((sum, { bytes }) => sum + bytes, page.readUInt16BE(5) + page.readUInt8(7))
  for (let last = 0, free = page.readUInt16BE(1); free > last && free <= pageBytes - 4; ) {
    end += page.readUInt16BE(free + 2)
    last = free
    free = page.readUInt16BE(free)
  }
  return end === pageBytes && cells.length === page.readUInt16BE(3) && cells.every(isValid)
}

/** The bytes whose damage can hide a cell: the cell count, and the pointer, header and overflow link of an invalid cell. */
function structuralBytes(page: Buffer, cells: readonly Cell[]): number[] {
  const span = (from: number, length: number): number[] => Array.from({ length }, (_, at) => from + at)
  const offsets = cellOffsets(page).slice(0, maxSearchedCells)
  const suspects = offsets.flatMap((offset, at) => {
    const pointer = span(headerBytes + 2 * at, 2)
    const cell = cells.find(one => one.offset === offset)
    if (cell && isValid(cell)) return offsets.indexOf(offset) === offsets.lastIndexOf(offset) ? [] : [pointer]
    return [
      [...pointer, ...span(offset, maxCellHeaderBytes), ...(cell ? span(offset + cell.bytes - 4, 4) : [])],
    ]
  })
  // One bit affects at most two cells, unless it is in the count.
  return [3, 4, ...suspects.slice(0, 2).flat()].filter(at => at < pageBytes)
}

/** Undefined unless a well-formed row of one of the tables starts at `offset`. */
export function readCell(pages: RawPages, page: Buffer, offset: number): Cell | undefined {
  let at = offset
  const varint = (): number => {
    let value = 0
    for (let byte = 0x80, count = 0; byte >= 0x80 && count < 8; count++) {
      byte = page[at++] ?? 0
      value = value * 128 + (byte & 0x7f)
    }
    return value
  }
  const length = varint()
  const id = varint()
  const start = at
  const headerEnd = start + varint()
  const types: number[] = []
  while (at < headerEnd && types.length < 3) types.push(varint())
  const table = tableOf(types)
  const sizes = types.map(columnBytes)
  if (table === undefined || at !== headerEnd || length > pages.count * pageBytes) return undefined
  if (sizes.reduce((sum, size) => sum + size, at - start) !== length) return undefined
  const local = localBytes(length)
  const end = start + local + (local < length ? 4 : 0)
  if (end > pageBytes) return undefined
  const payload = Buffer.allocUnsafe(length)
  let filled = page.copy(payload, 0, start, start + local)
  for (let next = page.readUInt32BE(end - 4); filled < length; ) {
    const overflow = pages.read(next)
    filled += overflow.copy(payload, filled, 4)
    next = overflow.readUInt32BE(0)
  }
  // These two types are the integers 0 and 1, and take no bytes.
  const constant = [8, 9].indexOf(types.at(-1) as number)
  const data = constant < 0 ? payload.subarray(length - (sizes.at(-1) as number)) : Buffer.of(constant)
  return { table, id, offset, bytes: end - offset, data }
}

/** An `INTEGER PRIMARY KEY` is stored as type 0, and types from 12 are byte strings. */
function tableOf(types: readonly number[]): Cell['table'] | undefined {
  const last = types.at(-1) ?? 0
  if (types.length === 1) return columnBytes(last) >= 20 ? 'head' : undefined
  if (types[0] !== 0) return undefined
  if (types.length === 2) return [1, 2, 3, 4, 5, 8, 9].includes(last) ? 'checksums' : undefined
  return last >= 12 && columnBytes(last) > 4 ? 'blocks' : undefined
}

function columnBytes(type: number): number {
  return type >= 12 ? Math.floor((type - 12) / 2) : ([0, 1, 2, 3, 4, 6, 8, 8][type] ?? 0)
}

/** The part of a payload that is not on overflow pages. */
function localBytes(length: number): number {
  const max = pageBytes - 35
  if (length <= max) return length
  const min = Math.floor(((pageBytes - 12) * 32) / 255) - 23
  const fitting = min + ((length - min) % (pageBytes - 4))
  return fitting <= max ? fitting : min
}
