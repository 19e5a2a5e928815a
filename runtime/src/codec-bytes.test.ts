/** Known answers for an update of msgpackr. The codec relies on options and hooks that the library does not document. */
import { expect, test } from 'vitest'
import {
  decode,
  decodeReceived,
  decodeUnshared,
  encodeIfLossless,
  encodeUnshared,
  hasDoubtfulText,
} from './codec.ts'

const knownBytes: readonly (readonly [string, unknown])[] = [
  ['4040a161cc40cb4270000000000000', { value: { value: 'a', version: 64 }, version: 2 ** 40 }],
  ['82a576616c7565d40000a56f74686572c0', { value: undefined, other: null }],
  // These names are data, although msgpackr can treat them as methods.
  ['82ab636f6e7374727563746f7201a6746f4a534f4e02', { constructor: 1, toJSON: 2 }],
  [
    '983fcc40cc7fcc80d0dfcbbff8000000000000c3d31000000000000000',
    [63, 64, 127, 128, -33, -1.5, true, 2n ** 60n],
  ],
  [
    '94a9c3a9e282acf09f9880d7ff01312d006553f100d473009101c70374010102',
    ['é€😀', new Date(1_700_000_000_005), new Set([1]), Uint8Array.of(1, 2)],
  ],
  // Long strings have their own writer, and the native addon reads them.
  [`92d950${'c3a9'.repeat(40)}d950${'61'.repeat(80)}`, ['é'.repeat(40), 'a'.repeat(80)]],
]

/** Bytes from before the table of shapes. The first are read correctly only if an incomplete record throws. */
const olderBytes: readonly (readonly [string, unknown])[] = [
  ['924005', [64, 5]],
  ['92d4724091a161014002', [{ a: 1 }, { a: 2 }]],
]

/** A shape, an object to point at, a bundle of strings, and an error. */
const forbiddenBytes = [
  '91d4724191a16101',
  '91d669000000019101',
  '91d6620000000401',
  '91d4650093a161a161a161',
]

test.each([encodeUnshared, encodeIfLossless])('%o writes the known bytes', encode => {
  // Compared after the last write, because no value may overwrite an earlier one.
  const written = knownBytes.map(([, value]) => encode(value))
  expect(written.map(bytes => Buffer.from(bytes ?? []).toString('hex'))).toEqual(
    knownBytes.map(([hex]) => hex),
  )
})

test('the known bytes are read', () => {
  for (const [hex, value] of [...knownBytes, ...olderBytes])
    for (const read of [decode, decodeUnshared]) expect(read(Buffer.from(hex, 'hex'))).toStrictEqual(value)
  for (const [hex, value] of knownBytes) expect(decodeReceived(Buffer.from(hex, 'hex'))).toStrictEqual(value)
})

test.each(forbiddenBytes)('the received bytes %s are rejected', hex => {
  expect(() => decodeReceived(Buffer.from(hex, 'hex'))).toThrow()
})

test('a value that would change is reported', () => {
  for (const value of [new Map(), () => 1, new Error('a'), /a/, new (class {})(), '\ud800']) {
    const bytes = encodeIfLossless([value])
    expect(bytes === undefined || hasDoubtfulText(bytes)).toBe(true)
  }
})
