import { expect, test } from 'vitest'
import * as codec from './codec.ts'
import { checkCodec } from './codec-check.ts'

test('the released copy passes', () => {
  expect(() => checkCodec(codec)).not.toThrow()
})

test('a copy that writes each value over the previous one is rejected', () => {
  const reused = Buffer.alloc(1_024)
  const encodeKept = (value: unknown) => {
    const bytes = codec.encodeKept(value)
    return bytes && reused.subarray(0, Buffer.from(bytes).copy(reused))
  }
  expect(() => checkCodec({ ...codec, encodeKept })).toThrow('it does not write')
})

test('a copy that completes a short record, and so misreads older bytes, is rejected', () => {
  const decode = (bytes: Uint8Array) =>
    bytes[1] === 0x40 && bytes.length === 3 ? [{ value: bytes[2], version: undefined }] : codec.decode(bytes)
  expect(() => checkCodec({ ...codec, decode })).toThrow('it misreads')
})

test('a copy that misreads long strings is rejected', () => {
  const decode = (bytes: Uint8Array) => {
    const value = codec.decode(bytes)
    if (!Array.isArray(value)) return value
    return value.map(item => (typeof item === 'string' && item.length >= 32 ? item.slice(1) : item))
  }
  expect(() => checkCodec({ ...codec, decode })).toThrow('it misreads')
})
