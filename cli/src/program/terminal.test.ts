import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { Readable } from 'node:stream'
import { fileURLToPath } from 'node:url'
import { logTo } from '@synod/cluster/node/logging/log.ts'
import { expect, onTestFinished, test, vi } from 'vitest'
import { writeLines } from '../export/ndjson.ts'
import { cluster, fakeNode } from './program.fixture.ts'

const stored = 'a\x1b[2J\x9b1m\r\u202e'
const escaped = 'a\\u001b[2J\\u009b1m'

async function nodeWith(responses: Record<string, unknown>) {
  const node = await fakeNode(responses)
  onTestFinished(() => void node.close())
  return node
}

test.each([['scan'], ['scan', '--json'], ['get', 'a'], ['get', 'failing']])(
  'kv %s escapes remote text (%#)',
  async (...argv) => {
    const { url } = await nodeWith({
      'GET /kv/kv': { entries: [{ key: `${stored}\nrow`, value: stored, version: 1 }], more: true },
      'GET /kv/kv/a': { value: stored, version: 1 },
      'GET /kv/kv/failing': { status: 400, detail: stored },
    })
    const { out, err } = await cluster('kv', ...argv, '--url', url)
    expect(out + err).toContain(escaped)
    for (const raw of ['\x1b[2J', '\x9b', '\r', '\u202e', '\nrow']) expect(out + err).not.toContain(raw)
  },
)

test('arguments that were not UTF-8 are not stored, and a byte order mark is ignored', async () => {
  const { url, bodies } = await nodeWith({ 'PUT /kv/kv/a': { version: 1 } })
  for (const argv of [
    ['kv', 'put', 'a', 'caf\ufffd'],
    ['kv', 'put', '\ufffd', '1'],
    ['tx', '["\ufffd"]'],
  ]) {
    expect((await cluster(...argv, '--url', url)).err).toContain('not valid UTF-8')
  }
  await cluster('kv', 'put', 'a', '\ufeff5', '--url', url)
  expect(bodies).toEqual(['5'])
})

test('tx - reads UTF-16 from a pipe that delivers it in parts', async () => {
  const { url, bodies } = await nodeWith({ 'POST /tx': {} })
  const main = fileURLToPath(new URL('../main.ts', import.meta.url))
  const child = spawn(process.execPath, [main, 'tx', '-', '--url', url])
  // More than a pipe holds, so the command is reading before the rest is sent.
  child.stdin.write(`\ufeff${'\r\n'.repeat(1 << 18)}`, 'utf16le', () => child.stdin.end('["é"]', 'utf16le'))
  expect(await once(child, 'exit')).toEqual([0, null])
  expect(bodies).toEqual(['{"operations":["é"]}'])
})

test('only our own colours reach the terminal, and they take no width', async () => {
  vi.stubEnv('FORCE_COLOR', '1')
  vi.resetModules()
  const { colour, print, table } = await import('./output.ts')
  vi.unstubAllEnvs()
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true)
  onTestFinished(() => write.mockRestore())
  print(`\x1b[31m${colour.red('\x1b[1m')}`)
  expect(write).toHaveBeenLastCalledWith('\\u001b[31m\x1b[31m\\u001b[1m\x1b[39m\n')
  print(table(['a'], [{ title: 'key', right: true, value: colour.red }]))
  expect(write).toHaveBeenLastCalledWith('\x1b[1mkey\x1b[22m\n  \x1b[31ma\x1b[39m\n')
})

test('[ND60] an export and a log escape stored text, and parse to the original', async () => {
  const key = `${stored}\n\u2028\x85\x7f\\\u2066\u061c`
  const lines: string[] = []
  const rows = Readable.from([{ type: 'header' }, { type: 'row', key }, { type: 'end', rows: 1 }])
  await writeLines(rows, async bytes => void lines.push(String(bytes).split('\n')[1] ?? ''))
  logTo({ write: (line: string) => lines.push(line), takeGap: () => undefined } as never, {})('info', key, {
    key,
  })
  expect(lines.map(line => JSON.parse(line).key)).toEqual([key, key])
  for (const line of lines) expect(line).toMatch(/^[ -~]+\n?$/)
})

test('[ND60] a usage error escapes the argument', async () => {
  expect((await cluster('status', `--${stored}`)).err).toContain(escaped)
})
