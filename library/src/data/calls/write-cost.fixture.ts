/**
 * A program that prints, as JSON, the work that each kind of write does per row. Its argument is an empty data folder.
 * Periodic work overlaps some rounds, so each figure is the lowest of all rounds.
 */
import { Session } from 'node:inspector/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import { promiseHooks } from 'node:v8'
import type { Application } from '../../application/application.ts'

const session = new Session()
session.connect()
await session.post('Profiler.enable')
await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: false })

// V8 counts precisely only in code that is loaded after the coverage has started.
const { actor, join, unique } = await import('../../index.ts')
const Issue = actor({
  type: 'issues',
  state: () => ({ project: '', number: 0, status: '', labels: [] as string[], updatedAt: new Date(0) }),
  index: { recent: ['project', 'updatedAt'], status: 'status', number: unique(['project', 'number']) },
})
const options = { actors: [Issue], data: process.argv[2] as string, deadlineMs: 60_000 }
let app = await join(options)
let next = 0
const newIssue = (): [string, { project: string; number: number; labels: string[] }] => [
  `k${next}`,
  { project: 'p', number: next++, labels: ['a'] },
]
const times = <Result>(length: number, run: () => Promise<Result>): Promise<Result[]> =>
  Promise.all(Array.from({ length }, run))
const create = (target: Pick<typeof app, 'get'>) => () => {
  const [key, fields] = newIssue()
  return target.get(Issue, key).create(fields)
}
await app.transaction(tx => times(200, create(tx)))
// After a checkpoint and a restart, the rows are in the file, and not in the cache.
const store = (app as unknown as Application).wiring.groups.all[0].changeStream.contents as {
  dirty: number
  frozen: unknown
}
while (store.dirty > 0 || store.frozen !== undefined) await sleep(100)
await app.leave()
app = await join(options)

let updated = 0
const workloads = {
  insert: () => times(16, create(app)),
  update: () => times(16, () => app.get(Issue, `k${updated++}`).update({ updatedAt: new Date(1) })),
  load: () => app.transaction(tx => times(200, create(tx))),
}
const counted = {
  copies: ['tryCapture'],
  indexEvaluations: ['evaluateFields'],
  queries: ['selectLocally'],
  fileReads: ['readRow', 'readPage'],
}

const costs: Record<string, Record<string, number>> = {}
for (const [name, run] of Object.entries(workloads)) {
  const lowest: Record<string, number> = {}
  for (let round = 0; round < 8; round++) {
    await session.post('Profiler.takePreciseCoverage')
    const totals: Record<string, number> = { promises: 0 }
    const stop = promiseHooks.onInit(() => (totals.promises as number)++)
    const { length } = await run()
    stop()
    const { result } = await session.post('Profiler.takePreciseCoverage')
    const calls = result.flatMap(({ functions }) => functions)
    for (const [figure, names] of Object.entries(counted))
      totals[figure] = calls
        .filter(({ functionName }) => names.includes(functionName))
        .reduce((sum, { ranges }) => sum + (ranges[0]?.count ?? 0), 0)
    for (const [figure, total] of Object.entries(totals))
      lowest[figure] = Math.min(lowest[figure] ?? Number.POSITIVE_INFINITY, Math.round(total / length))
  }
  costs[name] = lowest
}
await app.leave()
console.log(JSON.stringify(costs))
