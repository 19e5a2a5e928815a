import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'

async function output(fixture: string, signal: AbortSignal): Promise<string> {
  const data = mkdtempSync(join(tmpdir(), 'synod-call-path-'))
  onTestFinished(() => rmSync(data, { recursive: true }))
  // Optimized code does not count all calls, and it is compiled in the background.
  const args = ['--no-opt', '--no-maglev', join(import.meta.dirname, fixture), data]
  return (await promisify(execFile)(process.execPath, args, { signal })).stdout
}

test('[CQ7] a write runs a fixed number of functions', async ({ signal }) => {
  const functions = await output('call-path.fixture.ts', signal)
  expect(functions.trim().split('\n').length, functions).toBe(289)
})

test('[CQ8] a write of a record does a fixed amount of work per row', async ({ signal }) => {
  expect(JSON.parse(await output('write-cost.fixture.ts', signal))).toEqual({
    insert: { promises: 26, copies: 3, indexEvaluations: 6, queries: 0, fileReads: 1 },
    update: { promises: 22, copies: 2, indexEvaluations: 6, queries: 0, fileReads: 1 },
    load: { promises: 8, copies: 3, indexEvaluations: 6, queries: 0, fileReads: 1 },
  })
})
