/** Anonymizes a block, for recordings that are shared with third parties: keys may be names of people. */

import { writeRequest } from './edge-request.ts'
import { BlockWriter } from './format/block-writer.ts'
import { flags, header, kinds, maxRecordWords } from './format/layout.ts'
import { RawBlock } from './format/raw-block.ts'
import { BlockReader } from './format/reader.ts'
import type { Noted, Requested } from './format/records.ts'
import { writeNote } from './note.ts'
import { SubjectWriter } from './subjects.ts'

export interface Anonymizer {
  session(name: string): string
  path(request: Requested): string
  attributes(note: Noted): Noted['attributes']
}

export function anonymizeBlock(bytes: Uint8Array, names: Anonymizer): Uint8Array {
  // The copy is aligned to 8 bytes, as a block requires.
  const source = Uint8Array.from(bytes)
  const reader = new BlockReader(source)
  const block = new RawBlock(source)
  const target = emptyCopy(source, reader, block.beganMs)
  const subject = new SubjectWriter(target)
  const requests = reader.requests()[Symbol.iterator]()
  const notes = reader.notes()[Symbol.iterator]()
  block.each(Number.NEGATIVE_INFINITY, Number.POSITIVE_INFINITY, record => {
    const atMs = block.timeOf(record)
    if (record.kind === kinds.request) copyRequest(target, subject, requests.next().value, atMs, names)
    else if (record.kind === kinds.note) copyNote(target, notes.next().value, atMs, names)
    else block.copy(record, target, 0, session => names.session(session))
  })
  target.words[header.used] = target.at
  return new Uint8Array(target.words.buffer, 0, target.at * 4)
}

/** Twice the size, because replacement names may be longer, and strings are written again. */
function emptyCopy(source: Uint8Array, { about, sequence }: BlockReader, beganMs: number): BlockWriter {
  const wallMs = new DataView(source.buffer).getFloat64(header.wallMs * 4, true)
  const copy = new BlockWriter({
    words: (source.length >> 2) * 2 + maxRecordWords * 2,
    first: sequence,
    clock: { monotonicMs: () => beganMs, wallMs: () => wallMs },
    sink: { write: () => undefined },
    about: () => about,
  })
  copy.words[header.version] = new DataView(source.buffer).getInt32(header.version * 4, true)
  return copy
}

function copyNote(target: BlockWriter, note: Noted | undefined, atMs: number, names: Anonymizer): void {
  if (note !== undefined) writeNote(target, note.event, atMs, note.actor, note.name, names.attributes(note))
}

function copyRequest(
  target: BlockWriter,
  subject: SubjectWriter,
  request: Requested | undefined,
  beganMs: number,
  names: Anonymizer,
): void {
  if (request === undefined) return
  const { traceId, spanId, parentId, tookMs, sampled, kept } = request
  const { transaction } = request.subject
  target.reserve()
  const { at } = target
  writeRequest(target, subject, {
    ...request,
    beganMs,
    endedMs: beganMs + tookMs,
    trace: wordsOf(traceId),
    span: wordsOf(spanId),
    parent: parentId === undefined ? undefined : wordsOf(parentId),
    isSampled: sampled,
    traceState: undefined,
    path: names.path(request),
    // It may be the name of a person.
    tokenName: request.tokenName && names.session(request.tokenName),
    transaction: transaction && { ...transaction, session: names.session(transaction.session) },
  })
  if (kept) target.mark(at, flags.kept)
}

function wordsOf(hex: string): number[] {
  return (hex.match(/.{8}/g) ?? []).map(word => Number.parseInt(word, 16) | 0)
}
