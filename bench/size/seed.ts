/** Generates a large backup by copying the rows of a small, real one. Restoring it is far faster than making the calls. */
import { createReadStream, createWriteStream } from 'node:fs'
import { pipeline } from 'node:stream/promises'
import { decode, encode } from '@synod/runtime/protocol'
import { type BackupFrame, encodeFrame, readFrames } from '../../cluster/src/backup/format.ts'
import { replay } from '../../cluster/src/backup/group-states.ts'
import { onceType } from '../../library/src/data/idempotency/model/records.ts'
import { rowKey } from '../../library/src/data/model/actors/keys.ts'
import { accountKey, accountState, templateKey } from './accounts.ts'

export interface Contents {
  readonly actors: number
  /** Idempotency records. */
  readonly keys: number
}

export type Row = readonly [prefix: string, name: string, stored: { readonly value: object }]

export interface Copies {
  readonly count: number
  row(number: number): Row
}

type Copier = (row: Row) => Copies | undefined

const rowsPerFrame = 1_000

export function writeSeed(template: string, target: string, contents: Contents): Promise<void> {
  return writeCopies(template, target, contents.actors + contents.keys, row => copiesOf(row, contents))
}

/** Throws unless `copier` adds `total` rows. */
export function writeCopies(template: string, target: string, total: number, copier: Copier): Promise<void> {
  return pipeline(seedFrames(template, total, copier), createWriteStream(target))
}

async function* seedFrames(template: string, total: number, copier: Copier): AsyncGenerator<Uint8Array> {
  let added = 0
  for await (const frame of asRows(template)) {
    yield encodeFrame(frame)
    if (frame.type !== 'entries') continue
    for (const row of decode(frame.entries) as Row[]) {
      const copies = copier(row)
      for (let from = 0; copies !== undefined && from < copies.count; from += rowsPerFrame) {
        const length = Math.min(rowsPerFrame, copies.count - from)
        yield encodeFrame({
          ...frame,
          entries: encode(Array.from({ length }, (_, at) => copies.row(from + at))),
        })
        added += length
      }
    }
  }
  if (added !== total) throw new Error(`${template} lacks the rows to copy`)
}

/** The frames of a backup, with rows instead of blocks. */
async function* asRows(file: string): AsyncGenerator<BackupFrame> {
  const { groups } = await replay(readFrames(file, createReadStream(file)))
  for await (const frame of readFrames(file, createReadStream(file))) {
    const copy = 'group' in frame ? groups.get(frame.group) : undefined
    if (copy === undefined) yield frame
    else if (frame.type === 'group') {
      const { group, position } = copy
      yield { type: 'group', group, ...position, cut: position.slot }
      for (const entries of copy.entries()) yield { type: 'entries', group, entries }
    }
  }
}

function copiesOf([prefix, name, stored]: Row, { actors, keys }: Contents): Copies | undefined {
  const named = (key: string): string => name.replace(templateKey, key)
  if (name.endsWith(rowKey(onceType, templateKey))) {
    return { count: keys, row: number => [prefix, named(uuidAt(number / keys)), stored] }
  }
  if (!name.endsWith(rowKey('accounts', templateKey))) return undefined
  return {
    count: actors,
    row: number => [
      prefix,
      named(accountKey(number)),
      { ...stored, value: { ...stored.value, state: accountState(number) } },
    ],
  }
}

/** Evenly spread, so that new random keys fall between the stored ones. */
function uuidAt(fraction: number): string {
  return `${Math.floor(fraction * 2 ** 32)
    .toString(16)
    .padStart(8, '0')}-0000-4000-8000-000000000000`
}
