/** The routes under `/admin/sagas/queues`. Names go in the body, because a path cannot hold the name `..`. */
import { type Context, Hono } from 'hono'
import { z } from 'zod'
import { jsonBody } from '../gateway/body.ts'
import { parse } from '../gateway/parse.ts'
import type { Log } from '../logging/log.ts'
import { QueueDrains } from './queue-drains.ts'
import {
  type PurgeBody,
  type PurgeCounts,
  purgePhases,
  type QueueLimits,
  type QueueStatus,
} from './saga-messages.ts'

/** Provided by the application in this process. Expected failures are thrown as `HttpProblem`. */
export interface QueueAdmin {
  list(): Promise<readonly QueueStatus[]>
  pause(name: string): Promise<void>
  resume(name: string): Promise<void>
  setLimits(name: string, limits: QueueLimits | null): Promise<void>
  drain(name: string): Promise<{ readonly cancelled: number }>
  purge(body: PurgeBody): Promise<PurgeCounts>
}

const positive = z.number().int().min(1)
const nameSchema = z.strictObject({ name: z.string().max(100) })
const limitSchema = nameSchema.extend({
  limits: z
    .strictObject({
      concurrency: positive.optional(),
      rate: z.strictObject({ count: positive, perMs: positive }).optional(),
      perKey: z.strictObject({ concurrency: positive }).optional(),
    })
    .refine(limits => Object.keys(limits).length > 0, 'must have a limit, or be null to remove the overrides')
    .nullable(),
})
const purgeSchema = nameSchema.extend({
  phases: z.array(z.enum(purgePhases)).min(1).optional(),
  type: z.string().optional(),
})
const drainSchema = z.strictObject({ id: z.string() })

/** Each command is logged first, because it may take effect even if this process never learns its outcome. */
export function queueRoutes(admin: () => QueueAdmin, log: Log): Hono {
  const drains = new QueueDrains<{ readonly cancelled: number }>(log)
  const drainResponse = async (c: Context, id: string): Promise<Response> => {
    const status = await drains.status(id)
    return c.json(status, status.cancelled === undefined ? 202 : 200)
  }
  const purges = new QueueDrains<PurgeCounts>(log, 'purge')
  const purgeResponse = async (c: Context, id: string): Promise<Response> => {
    const status = await purges.status(id)
    return c.json(status, status.deleted === undefined ? 202 : 200)
  }
  const app = new Hono()
  app.get('/', async c => c.json<object>({ queues: await admin().list() }))
  for (const command of ['pause', 'resume'] as const) {
    app.post(`/${command}`, async c => {
      const { name } = parse(nameSchema, await jsonBody(c))
      log('info', `an operator requested queue ${command}`, { queue: name })
      await admin()[command](name)
      return c.json({ name })
    })
  }
  app.post('/limit', async c => {
    const { name, limits } = parse(limitSchema, await jsonBody(c))
    log('info', 'an operator requested queue limit', { queue: name, limits })
    await admin().setLimits(name, limits)
    return c.json({ name })
  })
  app.post('/drain', async c => {
    const { name } = parse(nameSchema, await jsonBody(c))
    log('info', 'an operator requested queue drain', { queue: name })
    const id = drains.start(name, () => admin().drain(name))
    return drainResponse(c, id)
  })
  app.get('/drain', c => drainResponse(c, parse(drainSchema, c.req.query()).id))
  app.post('/purge', async c => {
    const body = parse(purgeSchema, await jsonBody(c))
    log('info', 'an operator requested queue purge', {
      queue: body.name,
      phases: body.phases,
      saga: body.type,
    })
    const id = purges.start(body.name, () => admin().purge(body))
    return purgeResponse(c, id)
  })
  app.get('/purge', c => purgeResponse(c, parse(drainSchema, c.req.query()).id))
  return app
}
