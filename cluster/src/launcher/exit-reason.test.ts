import { spawnSync } from 'node:child_process'
import { closeSync, mkdtempSync, openSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { exitReason, memoryKills } from './exit-reason.ts'

const greedy = 'const all = []; while (true) all.push(new Array(100_000).fill(all.length + 0.5))'

test('a process whose heap is full is said to be out of memory', () => {
  const folder = mkdtempSync(join(tmpdir(), 'end-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const log = join(folder, 'node.log')
  const output = openSync(log, 'w')
  const { signal, status } = spawnSync(process.execPath, ['--max-old-space-size=20', '-e', greedy], {
    stdio: ['ignore', output, output],
  })
  closeSync(output)
  expect(exitReason(signal ?? `exit code ${status}`, log, memoryKills())).toBe(
    'out of memory: its heap was full',
  )
})

test.each([
  ['SIGKILL', 0, 'killed by SIGKILL, from outside the cluster'],
  ['SIGKILL', -1, 'out of memory: the system killed it'],
  ['SIGABRT', 0, 'SIGABRT'],
  ['exit code 1', 0, 'exit code 1'],
])('%s, with %i processes killed for memory before: %s', (how, before, why) => {
  expect(exitReason(how, '/no/such/log', memoryKills() + before)).toBe(why)
})
