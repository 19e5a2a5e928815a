import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join as inFolder } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { connect, job, join, simulate } from '../index.ts'
import { mergeRunTypes } from './run-types.ts'

const jobOf = (type: string, result = 1) => job({ type, run: () => result })

test('[AP202] join merges both lists, also after a hot reload', async () => {
  const data = mkdtempSync(inFolder(tmpdir(), 'synod-runs-'))
  const [First, Second, Edited] = [jobOf('first'), jobOf('second'), jobOf('second', 2)]
  const app = await join({ actors: [], sagas: [First], runs: [Second], data, deadlineMs: 60_000 })
  onTestFinished(() => app.leave().finally(() => rmSync(data, { recursive: true })))
  expect([await app.run(First, 'a'), await app.run(Second, 'a')]).toEqual([1, 1])
  const Added = jobOf('added', 3)
  await join({ actors: [], runs: [Edited, Added], data, deadlineMs: 60_000 })
  expect([await app.run(Second, 'b'), await app.run(Added, 'a')]).toEqual([2, 3])
})

test('[AP202] each function validates the list before it starts anything', async () => {
  const options = { actors: [], runs: [jobOf('a'), undefined as never] }
  await expect(join({ ...options, data: 7 as never })).rejects.toThrow('join: runs[1] is undefined')
  await expect(connect({ ...options, urls: [], token: '' })).rejects.toThrow('connect: runs[1] is undefined')
  await expect(simulate(options, async () => 1)).rejects.toThrow('simulate: runs[1] is undefined')
})

test('[AP202] a number of runs is still ignored', () => {
  const options = { runs: 50 as never }
  expect(mergeRunTypes('simulate', options)).toBe(options)
})
