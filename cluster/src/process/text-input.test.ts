import { PassThrough, Readable } from 'node:stream'
import { setImmediate } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { decodeChunks, decodeText, readStandardInput } from './text-input.ts'

const text = '[\r\n"café 😀"]'
const encoded = [
  Buffer.from(text),
  Buffer.from(`\ufeff${text}`),
  Buffer.from(`\ufeff${text}`, 'utf16le'),
  Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
]

test('UTF-8 and UTF-16 give the same text, also when it arrives byte by byte', async () => {
  for (const bytes of encoded) {
    const chunks = [...bytes].map(byte => Buffer.of(byte))
    expect([...decodeChunks(chunks, 'file')].join('')).toBe(text)
    const pipe = new PassThrough()
    const read = readStandardInput(pipe)
    for (const chunk of chunks) pipe.write(await setImmediate(chunk))
    pipe.end()
    expect(await read).toBe(text)
  }
})

test.each([
  ['line 2 is not valid UTF-8', Buffer.from('[\n"café"]', 'latin1')],
  ['line 3 is not valid UTF-8', Buffer.from('a\nb\né').subarray(0, -1)],
  ['it is not valid UTF-16', Buffer.from(`\ufeff${text}`, 'utf16le').subarray(0, -1)],
  ['it is UTF-16 without a byte order mark', Buffer.from(text, 'utf16le')],
  ['it is UTF-16 without a byte order mark', Buffer.from('id,name', 'utf16le').swap16()],
  ['it is UTF-16 without a byte order mark, UTF-32', Buffer.of(0xff, 0xfe, 0, 0, 0x31, 0, 0, 0)],
])('invalid text is rejected: %s', (cause, bytes) => {
  expect(() => decodeText(bytes, 'file')).toThrow(`file: ${cause}`)
})

test('a named encoding applies unless the text has a byte order mark', () => {
  expect(decodeText(Buffer.from('10 \x80', 'latin1'), 'file', { encoding: 'windows-1252' })).toBe('10 €')
  expect(decodeText(Buffer.from(text, 'utf16le'), 'file', { encoding: 'utf-16le' })).toBe(text)
  expect(decodeText(Buffer.from(`\ufeff${text}`), 'file', { encoding: 'windows-1252' })).toBe(text)
})

test('standard input has a size limit', async () => {
  const input = Readable.from(Array(65).fill(Buffer.alloc(1 << 20)))
  await expect(readStandardInput(input)).rejects.toThrow('exceeds 64 MiB')
})
