/** Runs `.ci/run` with a mock of npx, which stands for each half of the CI suite. */
import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { root } from './stage.ts'

const passes = 'echo "1 passed, 0 failed"; echo "20 passed, 0 failed"'
const fails = 'echo "3 passed, 2 failed"; echo "[ELIFECYCLE] Test failed." >&2; exit 1'
const crashes = 'echo "1 passed, 0 failed"; exit 137'

test.each([
  { args: [], quick: passes, rest: passes, status: 0, last: '40 passed, 0 failed' },
  { args: [], quick: passes, rest: fails, status: 1, last: '23 passed, 2 failed' },
  { args: [], quick: fails, rest: passes, status: 1, last: '3 passed, 2 failed' },
  { args: [], quick: passes, rest: crashes, status: 1, last: '21 passed, 1 failed' },
  { args: [], quick: 'echo nothing ran', rest: passes, status: 1, last: '0 passed, 1 failed' },
  { args: ['rest'], quick: passes, rest: fails, status: 1, last: '3 passed, 2 failed' },
])('.ci/run $args ends with $last', ({ args, quick, rest, ...expected }) => {
  const folder = mkdtempSync(join(tmpdir(), 'synod-ci-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const mock = `#!/bin/sh\ncase "$*" in "-y pnpm test") ${quick};; "-y pnpm test rest") ${rest};; esac\n`
  writeFileSync(join(folder, 'npx'), mock, { mode: 0o755 })
  const env = { ...process.env, PATH: `${folder}${delimiter}${process.env.PATH}` }
  const { status, stdout } = spawnSync('bash', ['.ci/run', ...args], { cwd: root, env, encoding: 'utf8' })
  expect({ status, last: stdout.trimEnd().split('\n').at(-1) }).toEqual(expected)
})
