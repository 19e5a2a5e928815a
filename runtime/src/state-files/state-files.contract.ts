/** The tests that every implementation of state files must pass. */
import { describe, expect, it } from 'vitest'
import { seededRandom } from '../simulation/random.ts'
import { importedBytes } from './block-stream.ts'
import {
  type BlockStream,
  barrierBatch,
  type HostedStateFiles,
  type PageRequest,
  type StateBatch,
  StateCorrupt,
  type StateReader,
} from './state-files.ts'

export interface FilesUnderTest {
  readonly files: HostedStateFiles
  /** The same disk in a new process. */
  reopen(): HostedStateFiles
}

export function batchOf(changes: Readonly<Record<string, string | undefined>>, commit = true): StateBatch {
  const values = Object.values(changes).map(text => (text === undefined ? undefined : Buffer.from(text)))
  return { keys: Object.keys(changes), values, commit }
}

function textOf(bytes: Uint8Array | undefined) {
  return bytes && Buffer.from(bytes).toString()
}

function scan(reader: StateReader, first: PageRequest) {
  const entries: [string, string | undefined][] = []
  for (let request = first; ; ) {
    const { keys, values, more } = reader.page(request)
    expect(keys.length).toBeLessThanOrEqual(request.maxRows)
    expect(Buffer.concat(values.slice(0, -1)).length).toBeLessThanOrEqual(request.maxBytes)
    for (const [at, key] of keys.entries()) entries.push([key, textOf(values[at])])
    if (!more) return entries
    expect(keys).not.toEqual([])
    request = request.reverse ? { ...request, to: keys.at(-1) } : { ...request, from: `${keys.at(-1)}\0` }
  }
}

export function contentsOf(reader: StateReader) {
  return Object.fromEntries(scan(reader, { from: '', maxRows: 100, maxBytes: 1 << 20 }))
}

function written(files: HostedStateFiles, name: string, batch: StateBatch) {
  return new Promise<void>(resolve => files.write(name, batch, resolve))
}

/** Repeats a call on a stream of this file until it has a result. */
async function loaded<T>(
  files: HostedStateFiles,
  name: string,
  call: () => T | undefined | false,
): Promise<T> {
  for (let result = call(); ; result = call()) {
    if (result) return result
    await written(files, name, barrierBatch)
  }
}

export async function bytesOf(files: HostedStateFiles, name: string, stream: BlockStream, maxBytes = 50_000) {
  const parts: Uint8Array[] = []
  for (;;) {
    const { data, isLast } = await loaded(files, name, () => stream.read(parts.length * maxBytes, maxBytes))
    parts.push(data)
    if (isLast) return Buffer.concat(parts)
  }
}

function blocksOf(blocks: Uint8Array, commit = true): StateBatch {
  return { keys: [], values: [], blocks, commit }
}

/** Small entries, and some that span several chunks. */
const mixedRows = Object.fromEntries(
  Array.from({ length: 200 }, (_, at) => [`é${at}`, `${at} `.repeat(at % 50 === 7 ? 100_000 : 50)]),
)

function started(files: HostedStateFiles) {
  files.reset(error => expect.unreachable(error.message))
  return files
}

export function stateFilesContract(name: string, make: () => FilesUnderTest): void {
  describe(`state files: ${name}`, () => {
    it('[DF1] [DF2] reads and pages agree with a sorted map after random commits', async () => {
      const files = started(make().files)
      const file = files.create('1')
      const random = seededRandom(1)
      const units = ['\0', 'a', 'b', 'é', '\ud83d', '\ude00', '\uffff']
      const drawKey = () => Array.from({ length: random.integer(0, 3) }, () => random.pick(units)).join('')
      const model = new Map<string, string | undefined>()
      for (let round = 0; round < 20; round++) {
        const keys = Array.from({ length: random.pick([0, 5, 150]) }, drawKey)
        const deletes = random.pick([0.1, 0.9])
        const texts = keys.map((_, at) =>
          random.chance(deletes) ? undefined : `${round}.${at}`.repeat(random.pick([0, 1, 1, 50, 50, 3000])),
        )
        for (const [at, key] of keys.entries()) model.set(key, texts[at])
        const values = texts.map(text => (text === undefined ? undefined : Buffer.from(text)))
        await written(files, '1', { keys, values, commit: true })
        for (const key of Array.from({ length: 30 }, drawKey))
          expect(textOf(file.get(key))).toBe(model.get(key))
        const [from, to] = [drawKey(), random.chance(0.5) ? undefined : drawKey()]
        const expected = [...model]
          .filter(([key, text]) => text !== undefined && key >= from && (to === undefined || key < to))
          .sort(([a], [b]) => (a < b ? -1 : 1))
        const request = {
          from,
          to,
          maxRows: random.pick([1, 7, 1000]),
          maxBytes: random.pick([1, 500, 1 << 20]),
        }
        expect(scan(file, request)).toEqual(expected)
        expect(scan(file, { ...request, reverse: true })).toEqual(expected.toReversed())
      }
    })

    it('[DF3] batches become visible and durable with their commit', async () => {
      const { files, reopen } = make()
      const file = started(files).create('1')
      file.writeSync(batchOf({ a: '1', b: '1' }))
      await written(files, '1', batchOf({ a: undefined, b: '2', c: '2' }, false))
      expect(contentsOf(file)).toEqual({ a: '1', b: '1' })
      await written(files, '1', batchOf({ c: '3' }))
      expect(contentsOf(file)).toEqual({ b: '2', c: '3' })
      expect(contentsOf(started(reopen()).open('1'))).toEqual({ b: '2', c: '3' })
    })

    it.each(['actor', 'process'])('[DF4] a restart of the %s discards uncommitted batches', async what => {
      const { files, reopen } = make()
      started(files)
        .create('1')
        .writeSync(batchOf({ a: '1' }))
      await written(files, '1', batchOf({ a: 'lost', b: 'lost' }, false))
      const file = started(what === 'actor' ? files : reopen()).open('1')
      file.writeSync(batchOf({ c: '2' }))
      expect(contentsOf(file)).toEqual({ a: '1', c: '2' })
    })

    it.each(['release', 'remove', 'reset'])('[DF5] a snapshot keeps its commit until %s', async end => {
      const files = started(make().files)
      const file = files.create('1')
      file.writeSync(batchOf({ a: '1' }))
      const snapshot = file.snapshot()
      await written(files, '1', batchOf({ a: undefined, b: '2' }))
      expect([contentsOf(snapshot), snapshot.get('b'), snapshot.isClosed]).toEqual([
        { a: '1' },
        undefined,
        false,
      ])
      if (end === 'release') snapshot.release()
      else if (end === 'remove') files.remove('1')
      else started(files)
      expect(snapshot.isClosed).toBe(true)
      expect(() => snapshot.get('a')).toThrow()
      snapshot.release()
    })

    it('[DF6] a created file is empty, and a missing one cannot be opened', () => {
      const { files, reopen } = make()
      expect(() => started(files).open('1')).toThrow(StateCorrupt)
      files.create('1').writeSync(batchOf({ a: '1' }))
      files.create('2').writeSync(batchOf({ a: '2' }))
      files.create('1')
      const after = started(reopen())
      expect(after.names().toSorted()).toEqual(['1', '2'])
      expect([contentsOf(after.open('1')), contentsOf(after.open('2'))]).toEqual([{}, { a: '2' }])
    })

    it('[DF10] a stream keeps the last submitted commit, and repeats any range', async () => {
      const files = started(make().files)
      const file = files.create('1')
      void written(files, '1', batchOf(mixedRows))
      void written(files, '1', batchOf({ é1: 'later' }, false))
      const stream = file.stream()
      await written(files, '1', batchOf({ é2: undefined }))
      const bytes = await bytesOf(files, '1', stream)
      for (const offset of [1_100_000, 3, bytes.length - 9_000, 0, bytes.length - 1, bytes.length + 1]) {
        const { data, isLast } = await loaded(files, '1', () => stream.read(offset, 9_000))
        expect(bytes.subarray(offset, offset + 9_000).equals(data)).toBe(true)
        expect(isLast).toBe(offset + 9_000 >= bytes.length)
      }
      files.create('2').writeSync(blocksOf(bytes))
      expect(contentsOf(files.open('2'))).toEqual(mixedRows)
      started(files)
      expect(stream.isClosed).toBe(true)
    })

    it('[DF11] an import takes any boundaries, and continues after restarts', async () => {
      const { files: first, reopen } = make()
      let files = started(first)
      files.create('1').writeSync(batchOf(mixedRows))
      const bytes = await bytesOf(files, '1', files.open('1').stream())
      const random = seededRandom(1)
      files.create('2')
      const resumedAt = new Set<number>()
      for (let offset = 0, step = 1; offset < bytes.length; step++) {
        const end = offset + random.pick([1, 2, 5, 3_000, 200_000])
        await written(files, '2', blocksOf(bytes.subarray(offset, end), random.chance(0.5)))
        offset = end
        if (step % 10 > 0) continue
        files = started(step % 20 ? files : reopen())
        offset = importedBytes(files.open('2')) ?? bytes.length
        resumedAt.add(offset)
      }
      await written(files, '2', batchOf({ z: 'added' }))
      expect(resumedAt.size).toBeGreaterThan(2)
      expect(contentsOf(files.open('2'))).toEqual({ ...mixedRows, z: 'added' })
      expect(importedBytes(files.open('2'))).toBeUndefined()
      expect(files.open('2').snapshot().verify(Infinity)).toBe(true)
    })

    it('[DF11] an import rejects a stream that is damaged, short, long or of two commits', async () => {
      const { files } = make()
      const file = files.create('1')
      const streams: Buffer[] = []
      for (const letter of 'ab') {
        file.writeSync(batchOf({ a: letter.repeat(3_500), b: letter.repeat(3_500) }))
        streams.push(await bytesOf(files, '1', file.stream()))
      }
      const [older, newer] = streams as [Buffer, Buffer]
      const second = older.indexOf('aaaa') + 3_501
      const boundary = (at = 0): number => (at >= second - 2 ? at : boundary(at + 4 + older.readUInt32LE(at)))
      for (const bytes of [
        Buffer.from(newer).fill(1, 2_000, 2_001),
        newer.subarray(0, -1),
        newer.subarray(boundary()),
        Buffer.concat([newer, newer]),
        Buffer.concat([older.subarray(0, boundary()), newer.subarray(boundary())]),
      ]) {
        expect(() => files.create('2').writeSync({ ...batchOf({ z: '' }), blocks: bytes })).toThrow(
          StateCorrupt,
        )
      }
    })

    it('[DF7] a removed file completes no more writes', async () => {
      const files = started(make().files)
      files.create('1')
      files.create('2')
      const events: string[] = []
      files.write('1', batchOf({ a: '1' }), () => events.push('done'))
      files.remove('1')
      events.push('removed')
      files.remove('3')
      await written(files, '2', batchOf({ a: '2' }))
      expect([events.at(-1), files.names()]).toEqual(['removed', ['2']])
      expect(() => files.open('1')).toThrow(StateCorrupt)
    })
  })
}
