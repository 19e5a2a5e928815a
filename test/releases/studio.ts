/**
 * An application with workflows and queues. It stands for a user's program.
 * The fixtures contain histories of these workflows, so their operations cannot be edited.
 */
import { createServer, type IncomingMessage } from 'node:http'
import { text } from 'node:stream/consumers'
import {
  actor,
  connect,
  type Emitted,
  Impossible,
  type JoinOptions,
  join,
  queue,
  type RunListOptions,
  type Saga,
  StepFailed,
  saga,
  type Transaction,
  type UndoContext,
  type WorkflowContext,
  workflow,
} from '@synod/library'
import type { Start } from './office.ts'

export interface StudioSettings
  extends Pick<JoinOptions, 'backup' | 'restore' | 'at' | 'timeline' | 'identity' | 'leaseMs' | 'replicas'> {
  /** The URL of the service that external steps call. */
  readonly provider: string
  /** Deployment 2 fixes a bug, adds a step for new runs, lifts a rate limit, and has workers for `archives`. */
  readonly deployment: 1 | 2
  /** Added to the wall clock. */
  readonly clockOffsetMs?: number
}
const settings = JSON.parse(process.argv[2] ?? '') as Start & StudioSettings
const { provider, deployment, clockOffsetMs = 0, ...start } = settings
const systemNow = Date.now
Date.now = () => systemNow() + clockOffsetMs

const centuryMs = 36_500 * 86_400_000
/** A failed attempt waits until a test calls `retry`. */
const backoff = { initialMs: centuryMs }
const onlyOneAttempt = { count: 1, perMs: centuryMs }

/** Append-only, so that a transaction that runs twice is visible. */
const Ledger = actor({
  type: 'ledgers',
  state: () => ({ entries: [] as string[] }),
  on: {
    append: (ledger, entry: string) => ledger.entries.push(entry),
    read: ledger => ledger.entries,
  },
})

function append(key: string, entry: string): (tx: Transaction) => Promise<void> {
  return async tx => void (await tx.get(Ledger, key).append(entry))
}

function external(
  action: string,
  args: object,
): (step: Pick<UndoContext, 'key' | 'signal'>) => Promise<string> {
  return async ({ key, signal }) => {
    const response = await fetch(provider, {
      method: 'POST',
      body: JSON.stringify({ action, key, args }),
      signal,
    })
    const result = await response.text()
    if (response.status === 402) throw new Impossible(`${action} was declined`)
    if (!response.ok) throw new Error(`${action} failed with ${response.status}`)
    return result
  }
}

const Scene = workflow({
  type: 'scenes',
  async run(ctx, { order, scene }: { order: string; scene: string }) {
    await ctx.step('rent', external(`rent-${scene}`, { order }), {
      undo: (_, step) => external(`return-${scene}`, { order })(step),
    })
    return ctx.step('shoot', external(`shoot-${scene}`, { order }), { backoff })
  },
})

/** Selects the optional operations of a film. */
export interface FilmPlan {
  readonly continues?: boolean
  /** Adds a step without compensation, after a transaction whose result changes in a restart. */
  readonly announces?: boolean
  readonly scenes?: readonly string[]
  readonly sleep?: number | { readonly at: number }
  /** How many signals it waits for. */
  readonly approvals?: number
  readonly approveBy?: number
  readonly hasBug?: boolean
}

/** Runs the operations that a restart reuses: a failure that is handled, and a step without compensation. */
async function prepare(ctx: WorkflowContext): Promise<object> {
  const identity = { order: ctx.key, id: ctx.uuid(), beganAt: ctx.now() }
  const sponsor = await ctx.step('sponsor', external('sponsor', identity)).catch((error: unknown) => {
    if (error instanceof StepFailed) return 'none'
    throw error
  })
  const script = await ctx.step('script', async step => {
    await step.emit('draft')
    await step.emit('final')
    return external('script', identity)(step)
  })
  return { ...identity, sponsor, script }
}

const Film = workflow({
  type: 'films',
  version: deployment,
  async run(ctx, plan: FilmPlan) {
    const order = ctx.key
    if (plan.continues) {
      await ctx.transaction('pilot', append(order, 'pilot'))
      return ctx.continueAs({ ...plan, continues: false })
    }
    const prepared = await prepare(ctx)
    if (ctx.version >= 2) await ctx.step('insure', external('insure', { order }))
    const reserve = async (tx: Transaction): Promise<number> => {
      const position = await tx.get(Ledger, order).append('reserved')
      return plan.announces ? position : 0
    }
    await ctx.transaction('reserve', reserve, { undo: append(order, 'released') })
    if (plan.announces) await ctx.step('announce', external('announce', { order }))
    const charge = await ctx.step('charge', external('charge', { order }), {
      backoff,
      undo: (result, step) => external('refund', { order, charge: result })(step),
      undoOptions: { backoff },
    })
    const children = (plan.scenes ?? []).map(scene => ctx.child(scene, Scene, { order, scene }))
    // Otherwise a failed child would cancel its sibling at an arbitrary step.
    await Promise.allSettled(children)
    const scenes = await Promise.all(children)
    if (plan.sleep !== undefined) await ctx.sleep(plan.sleep)
    const approvals: unknown[] = []
    const timeout = plan.approveBy === undefined ? { timeoutMs: centuryMs } : { at: plan.approveBy }
    while (approvals.length < (plan.approvals ?? 0))
      approvals.push((await ctx.receive('approved', timeout)) ?? 'timeout')
    if (plan.hasBug && deployment === 1) throw new TypeError('a bug of the first deployment')
    await ctx.step('ship', step => step.emit('shipping').then(() => external('ship', { order })(step)), {
      backoff,
    })
    await ctx.transaction('finish', append(order, 'finished'))
    return { ...prepared, charge, scenes, approvals }
  },
})

const queues = {
  outbox: queue({ name: 'outbox', perKey: { concurrency: 1 } }),
  mutex: queue({ name: 'mutex', concurrency: 1, perKey: { concurrency: 1 } }),
  renders: queue({ name: 'renders', concurrency: 1, rate: deployment === 1 ? onlyOneAttempt : undefined }),
  quota: queue({ name: 'quota', rate: onlyOneAttempt }),
  archive: queue({ name: 'archive', concurrency: 1 }),
  load: queue({ name: 'load', concurrency: 20 }),
}

export interface JobArgs {
  readonly queue: keyof typeof queues
  readonly tenant: string
  readonly priority?: number
}

const Job = workflow({
  type: 'jobs',
  queues: Object.values(queues),
  async run(ctx, { queue: name, tenant, priority }: JobArgs) {
    const options = { queue: queues[name], queueKey: tenant, priority, backoff }
    await ctx.step('work', external('work', { order: ctx.key }), options)
    await ctx.transaction('finish', append(ctx.key, 'finished'))
  },
})

function queuedSaga(type: string, name: JobArgs['queue']): Saga {
  return saga({
    type,
    steps: {
      work: {
        call: ({ order }: { order: string }, key, { signal }) => external('work', { order })({ key, signal }),
        queue: queues[name],
        queueKey: ({ tenant }: JobArgs) => tenant,
        backoff,
      },
      finish: { change: (tx, _: object, key) => append(key, 'finished')(tx) },
    },
  })
}

const types = {
  films: Film,
  scenes: Scene,
  jobs: Job,
  mails: queuedSaga('mails', 'outbox'),
  archives: queuedSaga('archives', 'archive'),
}
export interface RunName {
  readonly type: keyof typeof types
  readonly key: string
}

async function readStream({
  key,
  after,
  limit,
}: RunName & { after?: number; limit?: number }): Promise<Emitted[]> {
  const values: Emitted[] = []
  for await (const value of app.stream(Film, key, { after })) if (values.push(value) === limit) break
  return values
}

/** A client starts these, because the members of deployment 1 do not have their code. */
async function startArchives({ keys, token }: { keys: readonly string[]; token: string }): Promise<void> {
  const urls = Object.values(start.members).map(address => `http://${address}`)
  const client = await connect({
    urls,
    token,
    actors: [],
    runs: [types.archives],
    worker: false,
    deadlineMs: start.deadlineMs,
  })
  for (const key of keys)
    await client.transaction(tx => tx.run(types.archives, key, { order: key, tenant: 'eve' }))
  await client.close()
}

const routes: Readonly<Record<string, (call: never) => Promise<unknown>>> = {
  '/start': ({ type, key, args }: RunName & { args: object }) =>
    app.transaction(tx => tx.run(types[type] as Saga, key, args)),
  '/result': ({ key, args }: RunName & { args: FilmPlan }) => app.run(Film, key, args),
  '/approve': ({ key, by }: RunName & { by: string }) =>
    app.transaction(tx => tx.signal(Film, key, 'approved', by, { id: by })),
  '/status': (run: RunName) => app.sagas.status(run, run.key),
  '/history': (run: RunName) => app.sagas.history(run, run.key),
  '/cancel': (run: RunName) => app.sagas.cancel(run, run.key),
  '/retry': (run: RunName) => app.sagas.retry(run, run.key),
  '/skip': (run: RunName) => app.sagas.skip(run, run.key),
  '/restart': (run: RunName) => app.sagas.restart(run, run.key),
  '/archive': startArchives,
  '/stream': readStream,
  '/list': (options: RunListOptions) => app.sagas.list(options),
  '/check': () => app.sagas.check(Film),
  '/queues': () => app.sagas.queues(),
  '/append': ({ key, entry }: { key: string; entry: string }) => app.get(Ledger, key).append(entry),
  '/ledger': ({ key }: { key: string }) => app.get(Ledger, key).read(),
  '/backup': ({ file }: { file: string }) => app.backup(file),
}

async function handle(request: IncomingMessage): Promise<unknown> {
  const route = routes[request.url ?? '']
  if (route === undefined) throw new Error(`no route ${request.url}`)
  return route(JSON.parse(await text(request)) as never)
}

const server = createServer((request, response) => {
  handle(request).then(
    result => response.end(JSON.stringify(result ?? null)),
    (error: Error) => response.writeHead(409).end(JSON.stringify(error.message)),
  )
})
const runs = Object.values(types).filter(({ type }) => deployment === 2 || type !== 'archives')
const app = await join({ ...start, actors: [Ledger], runs, server })
server.listen(Number(start.members[start.name]?.split(':')[1]), '127.0.0.1')
process.once('SIGTERM', () => void app.leave().then(() => process.exit()))
