import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { text } from 'node:stream/consumers'
import fc from 'fast-check'
import { expect, onTestFinished, test, vi } from 'vitest'
import { entryText } from '../../cluster/src/node/logging/entry-text.ts'
import { LogOutput } from '../../cluster/src/node/logging/log-output.ts'
import { maxRememberedBytes, RepeatLimiter } from '../../cluster/src/node/logging/repeat-limiter.ts'
import { path } from '../../library/src/hosts/join/join-options.ts'
import { join } from '../../library/src/index.ts'

const program = `${import.meta.dirname}/standard-error.fixture.ts`

test('[ND90, ND91] errors and the count of their repetitions survive process.exit', async () => {
  const child = spawn(process.execPath, [program, '0'])
  child.stdin.end()
  expect((await text(child.stderr)).trimEnd().split('\n')).toEqual([
    'synod: error on n1: failed (why: a, restarts: 1)',
    'synod: error on n1: failed (why: b)',
    'synod: error on n1: failed (why: a, restarts: 100) [99 repetitions suppressed]',
  ])
})

test.each(['closed', 'stalled'])('[ND90] a %s standard error does not stop the process', async reader => {
  const child = spawn(process.execPath, [program, '300'])
  if (reader === 'closed') await once(child.stderr.destroy(), 'close')
  child.stdin.end()
  expect(await once(child, 'exit')).toEqual([7, null])
})

test('[ND91] each occurrence is printed or counted, and a new message is printed at once', () => {
  fc.assert(
    fc.property(fc.array(fc.constantFrom('a', 'b', 'c', 'interval'), { size: 'medium' }), steps => {
      const lines: string[] = []
      const limiter = new RepeatLimiter(line => lines.push(line))
      for (const step of [...steps, 'interval']) {
        if (step === 'interval') limiter.endInterval()
        else limiter.add(step, step)
        expect(step === 'interval' || lines.includes(step)).toBe(true)
      }
      const occurrences = (name: string): number => steps.filter(step => step === name).length
      const counts = lines.filter(line => line[0] === 'a').map(line => Number(/\d+/.exec(line) ?? 1))
      expect(counts.reduce((sum, count) => sum + count, 0)).toBe(occurrences('a'))
      expect(counts.length).toBeLessThanOrEqual(occurrences('interval') + 2)
    }),
  )
})

test('[ND91] the memory limit evicts a message without losing its count', () => {
  const lines: string[] = []
  const limiter = new RepeatLimiter(line => lines.push(line))
  for (const key of ['a', 'a', 'b'.repeat(maxRememberedBytes / 2), 'a']) limiter.add(key, key.charAt(0))
  expect(lines).toEqual(['a', 'b', 'a [1 repetition suppressed]', 'a'])
})

test('[ND92] an entry shows causes, but no credentials or control characters', () => {
  const cause = new Error('https://ann:p@ss@db.example/?X-Amz-Signature=abc&page=2 Bearer 0123456789abcdef')
  const err = Object.assign(new Error('denied sesame', { cause }), { headers: { authorization: 'hidden' } })
  expect(entryText('n1', 'warn', 'a\u001b\nb', { err, absent: undefined }, ['sesame'])).toBe(
    'synod: warning on n1: a\\u001b\n  b (err: denied [redacted]; caused by: ' +
      'https://[redacted]@db.example/?X-Amz-Signature=[redacted]&page=2 Bearer [redacted])',
  )
})

test.each([
  ['without', undefined, 1],
  ['with', { info() {}, warn() {}, error() {} }, 0],
])('[ND90] a member %s a logger prints only what no logger receives', async (_, logger, count) => {
  const data = mkdtempSync(`${tmpdir()}/synod-stderr-`)
  const write = vi.spyOn(LogOutput.prototype, 'write').mockReturnValue()
  const server = createServer()
  const app = await join({ actors: [], data, server, logger })
  onTestFinished(async () => {
    await app.leave()
    server.close()
    write.mockRestore()
    rmSync(data, { recursive: true })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}${path}/admin/status`)
  expect(write.mock.calls.filter(([line]) => /^synod: warning .*request rejected/.test(line))).toHaveLength(
    count,
  )
  expect(write.mock.calls.join(), 'the remedy must not look like a credential').not.toContain('[redacted]')
})

test('[ND92] a redacted header does not hide the fields after it', () => {
  expect(entryText('n1', 'error', 'Cookie: a=b', { key: 'k' }, [])).toContain('Cookie: [redacted] (key: k)')
})
