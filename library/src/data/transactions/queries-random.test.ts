import { expect, test } from 'vitest'
import { runQueries } from './query-workload.fixture.ts'

test('[TQ1] [TQ2] [UQ1] random transactions with queries have a strict serial order', async () => {
  expect((await runQueries(1, { isMixed: true, rounds: 4 })).length).toBeGreaterThan(60)
})
