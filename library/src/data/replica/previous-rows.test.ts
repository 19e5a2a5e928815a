import { expect, test } from 'vitest'
import { overrideLimits } from '../../runs/workflows/workflows.fixture.ts'
import type { Row } from '../model/actors/row.ts'
import { PreviousRows, previousRowLimits } from './previous-rows.ts'

test('[SN8] the oldest rows leave first, and an oversized commit displaces none', () => {
  overrideLimits(previousRowLimits, { maxBytes: 100_000 })
  const previous = new PreviousRows()
  const commits = [40_000, 40_000, 40_000, 200_000].map(length => {
    const commit = {}
    previous.add(commit, [{ state: { text: 'x'.repeat(length) } } as unknown as Row])
    return commit
  })
  expect(commits.map(commit => previous.of(commit)?.rows !== undefined)).toEqual([false, true, true, false])
})
