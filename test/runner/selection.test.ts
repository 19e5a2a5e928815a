import { globSync, readFileSync } from 'node:fs'
import { Socket } from 'node:net'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { random, reseed, seedOfDate } from '../seed.ts'
import type { Outcome, Task } from '../simulation/runner/one-seed.ts'
import { catchPlanted, seedsOf } from '../simulation/runner/planted-seeds.ts'
import { ledger } from '../simulation/suites/ledger.ts'
import { pollTimeoutMs } from '../timeouts.ts'
import { filesOf, seedRangesOf, slowUnitFiles } from './selection.ts'
import { root } from './stage.ts'
import { stagesOf } from './stages.ts'

const testFiles = globSync('**/*.{test,spec}.{ts,tsx,js,mjs}', {
  cwd: root,
  exclude: ['**/node_modules', '**/dist'],
})

test('[CI4] the full suite runs every test file once', () => {
  // Playwright finds the browser tests, and `packages.test.ts` runs the test of the application template.
  const expected = testFiles.filter(
    file => !/^(test\/e2e|cluster\/examples\/new-app)\/.*\.test\.ts$/.test(file),
  )
  const files = filesOf('all')
  expect(Object.values(files).flat().sort()).toEqual(expected.sort())
  expect(stagesOf('all').map(({ name }) => name)).toEqual(expect.arrayContaining(Object.keys(files)))
})

test('[CI4] the selection of the CI suite names only files that exist', () => {
  const named = [...Object.values(filesOf('ci')).flat(), ...slowUnitFiles]
  expect(named.filter(file => !testFiles.includes(file))).toEqual([])
})

test('[CI4] the CI suite has a stage for its selected files, and no empty one', () => {
  const stages = stagesOf('ci').map(({ name }) => name)
  for (const [name, files] of Object.entries(filesOf('ci')))
    expect(stages.includes(name), name).toBe(files.length > 0)
})

test('[CI5] the full suite simulates new histories every day, and the CI suite the same ones', () => {
  const today = seedOfDate(new Date('2027-01-30T23:59:59Z'))
  const tomorrow = seedOfDate(new Date('2027-01-31T00:00:00Z'))
  expect(seedRangesOf('ci', today)).toEqual(seedRangesOf('ci', tomorrow))
  expect(seedRangesOf('all', today).at(-1)).toEqual({ from: 2027013000, seeds: 100 })
  expect(seedRangesOf('all', tomorrow).at(-1)).toEqual({ from: 2027013100, seeds: 100 })
})

test('[CI5] a test draws the same values whichever tests ran before it', () => {
  const [first, other, again] = ['damage', 'kill', 'damage'].map(name => {
    reseed(name)
    return [random(), random()]
  })
  expect(again).toEqual(first)
  expect(other).not.toEqual(first)
})

test('[CI7] no test sets a short timeout', () => {
  const short = testFiles.flatMap(file =>
    [
      ...readFileSync(join(root, file), 'utf8').matchAll(
        /(?:\b(?:timeout|testTimeout|hookTimeout):|^\},) ([\d_]+)/gm,
      ),
    ]
      .filter(([, ms = '']) => Number(ms.replaceAll('_', '')) < pollTimeoutMs)
      .map(([option]) => `${file}: ${option}`),
  )
  expect(short).toEqual([])
})

test('[CI7] waits outlast the one second that Vitest allows by default', async () => {
  const dueMs = performance.now() + 1_200
  const isDue = () => performance.now() > dueMs
  await Promise.all([
    expect.poll(isDue).toBe(true),
    vi.waitFor(() => expect(isDue()).toBe(true), { interval: 20 }),
    vi.waitUntil(isDue),
  ])
})

test('[CI10] request and socket timeouts only catch hangs', async () => {
  const signal = AbortSignal.timeout(1)
  await new Promise(resolve => setTimeout(resolve, 2))
  expect(signal.aborted).toBe(false)
  const timeouts = [0, 1, 2 * pollTimeoutMs].map(ms => new Socket().setTimeout(ms).destroy().timeout)
  expect(timeouts).toEqual([0, pollTimeoutMs, 2 * pollTimeoutMs])
})

test.each([
  { catching: [1, ...seedsOf(ledger, 'ackBeforeCommit')], found: seedsOf(ledger, 'ackBeforeCommit')[0] },
  { catching: [998, 999], found: 998 },
  { catching: [1_001], found: undefined },
])('[CI8] a planted bug that the seeds $catching catch is found with $found', async ({ catching, found }) => {
  const run = async ({ seed }: Task) =>
    ({ seed, error: catching.includes(seed) ? { message: 'lost', stack: '' } : undefined }) as Outcome
  expect((await catchPlanted({ run, runFresh: run }, ledger, 'ackBeforeCommit', 3))?.seed).toBe(found)
})
