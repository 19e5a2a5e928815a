import { globSync, readFileSync } from 'node:fs'
import { Socket } from 'node:net'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { parse } from 'yaml'
import { random, reseed, seedOfDate } from '../seed.ts'
import { runBatch } from '../simulation/runner/batch.ts'
import type { Outcome, Task } from '../simulation/runner/one-seed.ts'
import { catchPlanted, seedsOf } from '../simulation/runner/planted-seeds.ts'
import { ledger } from '../simulation/suites/ledger.ts'
import { pollTimeoutMs } from '../timeouts.ts'
import { filesOf, partsOf, seedRangesOf, slowUnitFiles, type VitestStage } from './selection.ts'
import { root } from './stage.ts'
import { stagesOf } from './stages.ts'

const testFiles = globSync('**/*.{test,spec}.{ts,tsx,js,mjs}', {
  cwd: root,
  exclude: ['**/node_modules', '**/dist'],
})

test('the full suite runs every test file once', () => {
  // Playwright finds the browser tests, and `packages.test.ts` runs the test of the application template.
  const expected = testFiles.filter(
    file => !/^(test\/e2e|library\/examples\/new-app)\/.*\.test\.ts$/.test(file),
  )
  const files = filesOf('all')
  const parts = Object.keys(files).flatMap(stage => partsOf('all', stage as VitestStage))
  expect(parts.flatMap(({ files }) => files).sort()).toEqual(expected.sort())
  expect(stagesOf('all').map(({ name, partOf }) => partOf ?? name)).toEqual(
    expect.arrayContaining(Object.keys(files)),
  )
})

test('the selection of the CI suite names only files that exist', () => {
  const named = [...Object.values(filesOf('ci')).flat(), ...slowUnitFiles]
  expect(named.filter(file => !testFiles.includes(file))).toEqual([])
})

test('the CI suite has a stage for its selected files, and no empty one', () => {
  const stages = stagesOf('ci').map(({ name }) => name)
  for (const [name, files] of Object.entries(filesOf('ci')))
    expect(stages.includes(name), name).toBe(files.length > 0)
})

test('no file runs in both halves of the CI suite, and no unit test in neither', () => {
  const files = [filesOf('quick'), filesOf('rest')].flatMap(stages => Object.values(stages).flat())
  expect(files.toSorted()).toEqual([...new Set(Object.values(filesOf('ci')).flat())].sort())
  expect([...filesOf('ci').unit, ...slowUnitFiles].sort()).toEqual(filesOf('all').unit)
})

test('both halves together simulate and repeat the same seeds as the CI suite', async () => {
  const runsOf = async (...suites: ('quick' | 'rest' | 'ci')[]) => {
    const runs: string[] = []
    const record =
      (kind: string) =>
      async ({ seed }: Task) => {
        runs.push(`${kind} ${seed}`)
        return { seed, goals: [], setup: {} } as unknown as Outcome
      }
    for (const { planted = true, ...range } of suites.flatMap(suite => seedRangesOf(suite, 1))) {
      await runBatch({ run: record('run'), runFresh: record('repeat') }, { suite: ledger, ...range })
      if (planted) runs.push('planted bugs')
    }
    return runs.sort()
  }
  expect(await runsOf('ci')).toHaveLength(13)
  expect(await runsOf('quick', 'rest')).toEqual(await runsOf('ci'))
})

test('the nightly workflow has a job for each stage', () => {
  const { jobs } = parse(readFileSync(join(root, '.github/workflows/night.yml'), 'utf8'))
  expect(jobs.test.strategy.matrix.stage).toEqual(stagesOf('all').map(({ name }) => name))
})

test('the full suite simulates new histories every day, and the CI suite the same ones', () => {
  const today = seedOfDate(new Date('2027-01-30T23:59:59Z'))
  const tomorrow = seedOfDate(new Date('2027-01-31T00:00:00Z'))
  expect(seedRangesOf('ci', today)).toEqual(seedRangesOf('ci', tomorrow))
  expect(seedRangesOf('all', today).at(-1)).toEqual({ from: 2027013000, seeds: 100 })
  expect(seedRangesOf('all', tomorrow).at(-1)).toEqual({ from: 2027013100, seeds: 100 })
})

test('a test draws the same values whichever tests ran before it', () => {
  const [first, other, again] = ['damage', 'kill', 'damage'].map(name => {
    reseed(name)
    return [random(), random()]
  })
  expect(again).toEqual(first)
  expect(other).not.toEqual(first)
})

test('no test sets a short timeout', () => {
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

test('waits outlast the one second that Vitest allows by default', async () => {
  const dueMs = performance.now() + 1_200
  const isDue = () => performance.now() > dueMs
  await Promise.all([
    expect.poll(isDue).toBe(true),
    vi.waitFor(() => expect(isDue()).toBe(true), { interval: 20 }),
    vi.waitUntil(isDue),
  ])
})

test('request and socket timeouts only catch hangs', async () => {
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
])('a planted bug that the seeds $catching catch is found with $found', async ({ catching, found }) => {
  const run = async ({ seed }: Task) =>
    ({ seed, error: catching.includes(seed) ? { message: 'lost', stack: '' } : undefined }) as Outcome
  expect((await catchPlanted({ run, runFresh: run }, ledger, 'ackBeforeCommit', 3))?.seed).toBe(found)
})
