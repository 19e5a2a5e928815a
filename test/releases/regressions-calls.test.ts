/** Runs each program against the release that it was written for, and against the current code. */
import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { root } from '../processes/cluster.fixture.ts'
import { checkOut } from './released.ts'

const programs = join(import.meta.dirname, 'regressions-calls.fixture.ts')

/** The programs of one runner share a data folder. */
async function runnerFor(commit: string): Promise<(program: string, daysAgo?: number) => Promise<unknown>> {
  const source = commit === 'current' ? root : await checkOut(commit)
  const data = mkdtempSync(join(tmpdir(), 'synod-regressions-'))
  onTestFinished(() => {
    rmSync(data, { recursive: true })
    if (source !== root) rmSync(source, { recursive: true })
  })
  return async (program, daysAgo = 0) => {
    const args = [programs, join(source, 'cluster/src/app/index.ts'), data, program, String(daysAgo)]
    const running = promisify(execFile)(process.execPath, args)
    onTestFinished(() => void running.child.kill('SIGKILL'))
    return JSON.parse((await running).stdout)
  }
}

test.each(['686c67cb', 'current'])('[WT21] calls run between years of missed runs: %s', async commit => {
  const run = await runnerFor(commit)
  await run('signOpenEnded', 1_000)
  const periods = (await run('terminate')) as number[]
  expect(periods).toEqual(periods.toSorted((a, b) => a - b))
  expect(periods[0]).toBeGreaterThan(0)
  expect(periods[2]).toBeLessThan(1_000 * 24 * 60)
  expect(periods[3]).toBe(periods[2])
})

test.each(['6d6827d0', 'current'])(
  '[WT22] a date fires after earlier runs, and before a call: %s',
  async commit => {
    const run = await runnerFor(commit)
    await run('signFor120Days', 1_000)
    expect(await run('status')).toEqual({ periods: 120, endedAfter: 120 })
  },
)

test.each(['686c67cb', 'current'])('[SG34] a saga has the async context of its caller: %s', async commit => {
  const run = await runnerFor(commit)
  expect(await run('orders')).toEqual({
    completed: { reserve: 'ann', charge: 'ann', ship: 'ann' },
    failed: 'Undone',
    refunded: 'bob',
  })
})
