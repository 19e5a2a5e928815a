import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { logTo } from './log.ts'
import { LogOutput } from './log-output.ts'
import { maxTailBytes, recentLines } from './recent-lines.ts'

function outputTo(kind: string, earlier = '') {
  const folder = mkdtempSync(join(tmpdir(), 'synod-log-'))
  const file = join(folder, 'node.log')
  writeFileSync(file, earlier)
  const output =
    kind === 'file' ? new LogOutput(file) : new LogOutput(undefined, () => Number.MAX_SAFE_INTEGER)
  onTestFinished(() => {
    output.close()
    rmSync(folder, { recursive: true })
  })
  return { output, log: logTo(output, { node: 'n1' }) }
}

test.each(['file', 'stream'])('the tail of a %s is bounded', async kind => {
  const { output, log } = outputTo(kind)
  for (let index = 0; index < 2_000; index++) log('info', 'line', { index })
  log('warn', 'x'.repeat(5_000))
  const tail = await output.tail()
  expect(tail.length).toBeLessThanOrEqual(maxTailBytes)
  expect(tail).toMatch(/^\{"level"/)
  const lines = recentLines(tail, [])
  expect(lines).toHaveLength(100)
  expect(lines.at(-2)).toMatchObject({ level: 'info', text: 'line index=1999' })
  expect(lines.at(-1)?.text).toHaveLength(1_000)
})

test('the crash report of an earlier process is included', async () => {
  const { output } = outputTo('file', 'FATAL ERROR: out of memory\n')
  expect(recentLines(await output.tail(), [])).toEqual([{ text: 'FATAL ERROR: out of memory' }])
})

test.each([
  'hunter "of" the cluster',
  `${'x'.repeat(990)}hunter "of" the cluster`,
  'postgres://shop:hunter@2@localhost/shop',
  'Authorization: Bearer hunter2hunter2',
  '/charge?api_key=hunter2&amount=1',
  '{"password":"a hunter"}',
  '{"password" : "a \\" hunter"}',
  "WHERE password = 'hunter2'",
  'Authorization: Token hunter2',
  'Cookie: theme=dark; session=hunter2',
  'Server=db;Uid=shop;Pwd=hunter2',
  'private_key=hunter2',
])('credentials are redacted in messages, fields and errors (%#)', async text => {
  const { output, log } = outputTo('file')
  log('error', text, { nested: { text }, err: Object.assign(new Error(text), { request: 'hunter2' }) })
  const [line] = recentLines(await output.tail(), ['hunter "of" the cluster', undefined])
  expect(line?.text).toContain('[redacted')
  expect(line?.text).not.toContain('hunter')
})
