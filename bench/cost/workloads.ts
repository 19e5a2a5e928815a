/** The operations whose cost is counted. Each run makes the same calls in the same order. */
import { createHash } from 'node:crypto'
import type * as Synod from '../../library/src/index.ts'
import { emptyIssue, type Issue, issueWith } from '../table/issues.ts'

export interface Workload {
  readonly title: string
  /** The operations that are counted. The warm-up has as many for each of `warmUps`. */
  readonly operations: number
  /** They start together, and wait for each other. */
  readonly callers: number
  /** The operations of one call. Default: 1. */
  readonly size?: number
  /** The virtual time of one operation, which decides how many share a heartbeat or a checkpoint. */
  readonly durationUs: number
}

export const tableRows = 30_000
export const warmUps = 2

/** Writes run after the reads of their table, because `cold` and `list` expect the initial rows. */
export const costWorkloads = {
  increment: { title: 'increment, 1 caller', operations: 2_048, callers: 1, durationUs: 1_000 },
  increments: { title: 'increment, 64 callers', operations: 6_400, callers: 64, durationUs: 100 },
  transfer: { title: 'transfer, 16 callers', operations: 2_048, callers: 16, durationUs: 300 },
  job: { title: 'queued job, 64 callers', operations: 3_200, callers: 64, durationUs: 200 },
  keyed: {
    title: 'queued job with its own key, 64 callers',
    operations: 3_200,
    callers: 64,
    durationUs: 200,
  },
  unqueued: { title: 'job without a queue, 64 callers', operations: 3_200, callers: 64, durationUs: 200 },
  transactional: {
    title: 'job in a transaction, 64 callers',
    operations: 3_200,
    callers: 64,
    durationUs: 200,
  },
  idle: { title: 'idle second', operations: 60, callers: 1, durationUs: 1e6 },
  get: { title: 'get of any row', operations: 8_000, callers: 16, durationUs: 100 },
  hot: { title: 'get among 1,000 rows', operations: 8_000, callers: 16, durationUs: 20 },
  page: { title: 'page of 25', operations: 1_600, callers: 16, durationUs: 200 },
  cold: { title: 'cold page of 25', operations: 480, callers: 16, durationUs: 500 },
  list: { title: 'listed row', operations: tableRows, callers: 1, size: 1_000, durationUs: 10 },
  update: { title: 'update', operations: 2_400, callers: 16, durationUs: 200 },
  insert: { title: 'insert', operations: 2_400, callers: 16, durationUs: 200 },
  load: { title: 'loaded row', operations: 4_000, callers: 2, size: 200, durationUs: 100 },
} as const satisfies Record<string, Workload>
export type WorkloadName = keyof typeof costWorkloads

export const tableWorkloadNames: readonly WorkloadName[] = [
  ...(['get', 'hot', 'page', 'cold', 'list', 'update', 'insert', 'load'] as const),
]

const [counters, hotRows, pageRows, projects] = [1_024, 1_000, 25, tableRows / 300]
const text = createHash('shake256', { outputLength: 60_000 }).update('text').digest('base64url')
let seed = 1

function below(bound: number): number {
  seed = (seed * 48_271) % 2_147_483_647
  return seed % bound
}

/** Unlike in the table benchmark, keys and rows need no hash, which would count as a cost of Synod. */
function keyOf(id: number): string {
  return `${(Math.imul(id, 0x9e3779b1) >>> 0).toString(36).padStart(7, '0')}-${String(id).padStart(12, '0')}`
}

function issue(id: number): Issue {
  const at = below(text.length - 448)
  return issueWith(id, tableRows, text.slice(at, at + 48), text.slice(at + 48, at + 448), 17e11)
}

function checkLength(rows: readonly unknown[], length: number): void {
  if (rows.length !== length) throw new Error(`got ${rows.length} rows instead of ${length}`)
}

export interface Program {
  readonly definitions: Pick<Synod.JoinOptions, 'actors' | 'runs'>
  /** `storedRows`: the issues that the table has. */
  callsOf(app: Synod.Joined, storedRows: number): Record<WorkloadName, () => unknown>
}

export function programOf({ actor, job, queue, range, unique }: typeof Synod): Program {
  const Counter = actor({
    type: 'counters',
    state: () => ({ value: 0 }),
    on: { add: (counter, { amount }: { amount: number }) => (counter.value += amount) },
  })
  const Issues = actor({
    type: 'issues',
    state: emptyIssue,
    index: {
      recent: ['project', 'updatedAt'],
      assignee: ['assignee', 'status'],
      number: unique(['project', 'number']),
    },
  })
  let onJob: () => void
  const brief = { retention: { completedMs: 1_000 }, run: (): void => onJob() }
  const Job = job({ ...brief, type: 'jobs', queue: queue({ name: 'jobs', concurrency: 200 }) })
  const Unqueued = job({ ...brief, type: 'unqueued', concurrency: 200 })

  function callsOf(app: Synod.Joined, storedRows: number): Record<WorkloadName, () => unknown> {
    let [nextCounter, nextJob, nextId, listed] = [0, 0, storedRows, 0]
    let after: string | undefined
    const waitingJobs: (() => void)[] = []
    onJob = () => waitingJobs.shift()?.()
    const untilHandled = (start: () => Promise<unknown>): Promise<unknown> =>
      Promise.all([new Promise<void>(resolve => waitingJobs.push(resolve)), start()])
    const counter = (): string => `c${nextCounter++ % counters}`
    const increment = () => app.get(Counter, counter()).add({ amount: 1 })
    return {
      increment,
      increments: increment,
      transfer() {
        const [from, to] = [counter(), counter()]
        return app.transaction(async tx => {
          await tx.get(Counter, from).add({ amount: -1 })
          await tx.get(Counter, to).add({ amount: 1 })
        })
      },
      job: () => untilHandled(() => app.start(Job)),
      keyed: () => untilHandled(() => app.start(Job, undefined, { key: keyOf(nextJob++) })),
      unqueued: () => untilHandled(() => app.start(Unqueued)),
      transactional() {
        const key = counter()
        return untilHandled(() =>
          app.transaction(async tx => {
            await tx.get(Counter, key).add({ amount: 1 })
            await tx.start(Job)
          }),
        )
      },
      idle: () => undefined,
      get: () => app.get(Issues, keyOf(below(tableRows))).get(),
      hot: () => app.get(Issues, keyOf(below(hotRows))).get(),
      async page() {
        const project = range({ prefix: [`p${below(projects)}`] })
        checkLength(await app.find(Issues, 'recent', project, { reverse: true, limit: pageRows }), pageRows)
      },
      async cold() {
        const numbers = range({ gte: [`p${below(projects)}`, below(300 - pageRows)] })
        checkLength(await app.find(Issues, 'number', numbers, { limit: pageRows }), pageRows)
      },
      async list() {
        const page = await app.list(Issues, '', { limit: costWorkloads.list.size, after })
        checkLength(page, costWorkloads.list.size)
        listed += page.length
        after = listed % tableRows === 0 ? undefined : page.next
      },
      update: () =>
        app
          .get(Issues, keyOf(below(tableRows)))
          .update({ priority: below(5), updatedAt: new Date(Date.now()) }),
      insert: () => app.get(Issues, keyOf(nextId)).create(issue(nextId++)),
      load() {
        const ids = Array.from({ length: costWorkloads.load.size }, () => nextId++)
        return app.transaction(tx => Promise.all(ids.map(id => tx.get(Issues, keyOf(id)).create(issue(id)))))
      },
    }
  }
  return { definitions: { actors: [Counter, Issues], runs: [Job, Unqueued] }, callsOf }
}
