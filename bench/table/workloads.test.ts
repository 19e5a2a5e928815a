import { expect, test } from 'vitest'
import type { Table } from './issues.ts'
import { openSqlite } from './sql.ts'
import { hotRows as rows, TableLoad, tableWorkloads, type WorkloadName } from './workloads.ts'

/** Makes three calls, which complete a `list`, on a real table in which `fault` replaces some operations. */
async function run(
  workload: WorkloadName,
  fault: (table: Table) => Partial<Table> = () => ({}),
): Promise<number> {
  const table = await openSqlite(':memory:', rows)
  const load = new TableLoad({ ...table, ...fault(table) }, { rows, at: 0, processes: 1 })
  let done = 0
  for (let call = 0; call < 3; call++)
    done += (await load.round({ workload, callers: 1, seconds: 1e-6 })).done
  await load.verify()
  return done
}

test.each(Object.keys(tableWorkloads) as WorkloadName[])('%s accepts correct results', async workload => {
  expect(await run(workload)).toBeGreaterThan(0)
})

test.each<[WorkloadName, string, (table: Table) => Partial<Table>]>([
  ['get', 'a missing row', () => ({ get: () => undefined })],
  ['page', 'a wrong order', ({ page }) => ({ page: async (...args) => (await page(...args)).toReversed() })],
  [
    'cold',
    'a wrong start',
    ({ numbered }) => ({ numbered: (project, from, limit) => numbered(project, from + 1, limit) }),
  ],
  ['list', 'a missing row', ({ list }) => ({ list: async (...args) => (await list(...args)).slice(1) })],
  [
    'update',
    'a lost write',
    ({ get }) => ({ update: async (key, edit) => Object.assign((await get(key)) ?? {}, edit) as never }),
  ],
  [
    'load',
    'a wrong field',
    ({ insert }) => ({ insert: all => insert(all.map(([key, row]) => [key, { ...row, labels: [] }])) }),
  ],
])('%s fails on %s', async (workload, _, fault) => {
  await expect(run(workload, fault)).rejects.toThrow('wrong result')
})
