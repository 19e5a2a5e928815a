import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { loadClusterConfig, readSecret, readToken } from './config.ts'

let folder = ''
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'synod-test-'))
})
afterEach(() => rmSync(folder, { recursive: true }))

function file(text: string, encoding: BufferEncoding) {
  writeFileSync(join(folder, 'file'), text, encoding)
  return join(folder, 'file')
}
const token = '0123456789abcdef'

test.each(['utf8', 'utf16le'] as const)('files from Windows are read in %s', encoding => {
  const config = loadClusterConfig(file('\ufeffnodes: 1\r\ndata: café\r\n', encoding), {}, folder)
  expect(config).toMatchObject({ nodes: 1, data: join(folder, 'café') })
  expect(readToken(file(`\ufeff${token}\r\n`, encoding), 'token')).toBe(token)
})

test('Latin-1 is rejected with its line', () => {
  const load = (text: string) => loadClusterConfig(file(text, 'latin1'), {}, folder)
  expect(() => load('nodes: 1\ndata: café\n')).toThrow('line 2 is not valid UTF-8')
  expect(() => load('# café\nnodes: 1')).toThrow('line 1 is not valid UTF-8')
  expect(() => readToken(file(`é${token}`, 'latin1'), 'token')).toThrow('line 1 is not valid UTF-8')
})

test('a secret file is read as UTF-8, whatever it contains', () => {
  expect(readSecret(file(`\ufeff${token}\r\n${token}\r\n`, 'utf8'), '')).toBe(`${token}\r\n${token}`)
  expect(readSecret(file(`é${token}`, 'latin1'), '')).toBe(`\ufffd${token}`)
  expect(readSecret(file(`\ufeff${token}`, 'utf16le'), '')).toBe(`\ufffd\ufffd${[...token].join('\0')}\0`)
})
