/** The routes under `/admin/sagas`. Keys go in the query or the body, because a path cannot hold a key like `a/..`. */
import type { Json } from '@synod/runtime/protocol'
import { Hono } from 'hono'
import { z } from 'zod'
import { jsonBody } from '../gateway/body.ts'
import { principalIn } from '../gateway/http-request.ts'
import { parse } from '../gateway/parse.ts'
import { notFound } from '../gateway/problem.ts'
import { rejectViewerOfType } from '../gateway/viewer-access.ts'
import type { Log } from '../logging/log.ts'
import { type QueueAdmin, queueRoutes } from './queues.ts'
import {
  type HistoryPage,
  type HistoryQuery,
  historyLimits,
  listLimits,
  type NodeSagas,
  type RunCommandBody,
  type RunCommandName,
  type RunCounts,
  type RunDetails,
  type RunId,
  type RunList,
  type RunQuery,
  runCommands,
  runKind,
  runStateFilters,
  type SagaQuery,
  type SignalBody,
  type SignalResult,
  stateFilters,
} from './saga-messages.ts'
import type { WorkerList, WorkerStatus } from './worker-messages.ts'

/** Provided by the application in this process. Expected failures are thrown as `HttpProblem`. */
export interface RunAdmin {
  list(query: SagaQuery): NodeSagas
  status(id: RunId): Promise<RunDetails | undefined>
  execute(command: RunCommandName, body: RunCommandBody): Promise<RunDetails>
  delete(id: RunId): Promise<boolean>
  /** [HD32] A drill starts with all runs paused. */
  arePaused(): boolean
  resumeAll(): Promise<boolean>
  runs(query: RunQuery): Promise<RunList>
  counts(): Promise<RunCounts['counts']>
  /** Those that this member has heard from. */
  workers(): readonly WorkerStatus[]
  history(query: HistoryQuery): Promise<HistoryPage>
  readonly queues: QueueAdmin
  signal(body: SignalBody): Promise<SignalResult['outcome']>
}

export interface RunRoutePorts {
  /** Undefined if this node runs no application. */
  readonly sagas: () => RunAdmin | undefined
  readonly log: Log
}

const querySchema = z.strictObject({
  type: z.string().optional(),
  state: z.enum(stateFilters).optional(),
  limit: z.coerce.number().int().min(0).max(listLimits.max).default(listLimits.default),
})
const idSchema = z.strictObject({ type: z.string(), key: z.string() })
const stepName = z.string().min(1)
const commandSchemas: Readonly<Record<RunCommandName, z.ZodType<RunCommandBody>>> = {
  cancel: idSchema.extend({ reason: z.string().min(1).max(1_000).optional(), force: z.boolean().optional() }),
  retry: idSchema,
  skip: idSchema.extend({ steps: z.array(stepName).optional() }),
  restart: idSchema.extend({
    from: z
      .union([stepName, z.array(stepName).min(1)], 'must be the name of a step, or a list of names')
      .optional(),
  }),
}
const signalSchema = idSchema.extend({
  name: z.string().min(1).max(1_000),
  value: z.custom<Json>().optional(),
  tagged: z.boolean().optional(),
  id: z.string().min(1).max(1_000).optional(),
})
/** The latest time that a `Date` can represent. */
const maxUnixMs = 8.64e15
const runsSchema = z.strictObject({
  prefix: z.string().min(1).max(1_000).optional(),
  type: z.string().optional(),
  state: z.enum(runStateFilters).optional(),
  since: integer(0, maxUnixMs).optional(),
  until: integer(0, maxUnixMs).optional(),
  limit: integer(1, listLimits.max).default(listLimits.default),
  after: z.string().optional(),
})
const historySchema = idSchema.extend({
  after: integer(-1, Number.MAX_SAFE_INTEGER).optional(),
  limit: integer(1, historyLimits.max).default(historyLimits.default),
})

/** Coercion would read an empty parameter as 0. */
function integer(min: number, max: number): z.ZodType<number> {
  return z
    .string()
    .regex(/^-?\d+$/, 'must be a whole number')
    .transform(Number)
    .pipe(z.number().min(min).max(max))
}

export function runRoutes({ sagas, log }: RunRoutePorts): Hono {
  const admin = (): RunAdmin => {
    const found = sagas()
    if (found !== undefined) return found
    const detail =
      'this cluster has no jobs, workflows or sagas: they run in applications, whose URL ends in /_synod'
    throw notFound(detail)
  }
  const status = async ({ type, key }: RunId): Promise<RunDetails> => {
    const found = await admin().status({ type, key })
    if (found !== undefined) return found
    throw notFound(`there is no run ${type} ${key}: it has not started, or its key has expired`)
  }
  const app = new Hono()
  app.get('/', c => c.json(admin().list(parse(querySchema, c.req.query()))))
  app.get('/status', async c => {
    const id = parse(idSchema, c.req.query())
    rejectViewerOfType(principalIn(c), id.type)
    return c.json<object>(await status(id))
  })
  app.get('/runs', async c => c.json<object>(await admin().runs(parse(runsSchema, c.req.query()))))
  app.route(
    '/queues',
    queueRoutes(() => admin().queues, log),
  )
  app.get('/counts', async c => c.json<object>({ counts: await admin().counts() }))
  app.get('/workers', c => c.json<WorkerList>({ workers: admin().workers() }))
  app.get('/history', async c => {
    const query = parse(historySchema, c.req.query())
    rejectViewerOfType(principalIn(c), query.type)
    const page = await admin().history(query)
    // An unknown run has an empty history too.
    if (page.steps.length === 0) await status(query)
    return c.json<object>(page)
  })
  // Logged first: the command may take effect even if this process never learns its outcome.
  const logRequest = async (command: string, id: RunId, fields: object = {}): Promise<RunDetails> => {
    const run = await status(id)
    const message = `an operator requested ${runKind(run)} ${command}`
    log('info', message, { saga: id.type, key: id.key, state: run.state, ...fields })
    return run
  }
  app.post('/signal', async c => {
    const body = parse(signalSchema, await jsonBody(c))
    // Unlike `tx.signal`, this requires the run: a signal for a mistyped key would be buffered.
    await logRequest('signal', body, { signal: body.name })
    return c.json<SignalResult>({ outcome: await admin().signal(body) })
  })
  app.post('/resume-all', async c => {
    log('info', 'an operator requested that all runs resume', {})
    return c.json({ werePaused: await admin().resumeAll() })
  })
  app.post('/delete', async c => {
    const id = parse(idSchema, await jsonBody(c))
    await logRequest('delete', id)
    return c.json({ ...id, isDeleted: await admin().delete(id) })
  })
  for (const command of runCommands) {
    app.post(`/${command}`, async c => {
      const body = parse(commandSchemas[command], await jsonBody(c))
      const { reason, force, from, steps } = body
      const { isJob } = await logRequest(command, body, { reason, force, from, steps })
      return c.json<object>({ ...(await admin().execute(command, body)), isJob })
    })
  }
  return app
}
