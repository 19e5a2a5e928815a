import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'

test('[CQ7] a write runs a fixed number of functions', async ({ signal }) => {
  const data = mkdtempSync(join(tmpdir(), 'synod-call-path-'))
  onTestFinished(() => rmSync(data, { recursive: true }))
  // Optimized code does not count all calls, and it is compiled in the background.
  const args = ['--no-opt', '--no-maglev', join(import.meta.dirname, 'call-path.fixture.ts'), data]
  const { stdout } = await promisify(execFile)(process.execPath, args, { signal })
  expect(stdout.trim().split('\n').length, stdout).toBe(264)
})
