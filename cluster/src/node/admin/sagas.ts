/** The routes under `/admin/sagas`. Keys go in the query or the body, because a path cannot hold a key like `a/..`. */
import { Hono } from 'hono'
import { z } from 'zod'
import { jsonBody } from '../gateway/body.ts'
import { parse } from '../gateway/parse.ts'
import { HttpProblem } from '../gateway/problem.ts'
import type { Log } from '../logging/log.ts'
import {
  listLimits,
  type NodeSagas,
  type SagaCommandBody,
  type SagaCommandName,
  type SagaDetails,
  type SagaId,
  type SagaQuery,
  sagaCommands,
  stateFilters,
} from './saga-messages.ts'

/** Provided by the application in this process. Expected failures are thrown as `HttpProblem`. */
export interface SagaAdmin {
  list(query: SagaQuery): NodeSagas
  status(id: SagaId): Promise<SagaDetails | undefined>
  execute(command: SagaCommandName, body: SagaCommandBody): Promise<SagaDetails>
}

export interface SagaRoutePorts {
  /** Undefined if this node runs no application. */
  readonly sagas: () => SagaAdmin | undefined
  readonly log: Log
}

const querySchema = z.strictObject({
  type: z.string().optional(),
  state: z.enum(stateFilters).optional(),
  limit: z.coerce.number().int().min(0).max(listLimits.max).default(listLimits.default),
})
const idSchema = z.strictObject({ type: z.string(), key: z.string() })
const cancelSchema = idSchema.extend({ reason: z.string().min(1).max(1_000).optional() })

export function sagaRoutes({ sagas, log }: SagaRoutePorts): Hono {
  const admin = (): SagaAdmin => {
    const found = sagas()
    if (found !== undefined) return found
    const detail = 'this cluster has no sagas: they run in applications, whose URL ends in /_synod'
    throw new HttpProblem(detail, 404, 'not-found')
  }
  const status = async ({ type, key }: SagaId): Promise<SagaDetails> => {
    const found = await admin().status({ type, key })
    if (found !== undefined) return found
    const detail = `there is no saga ${type} ${key}: it has not started, or its key has expired`
    throw new HttpProblem(detail, 404, 'not-found')
  }
  const app = new Hono()
  app.get('/', c => c.json(admin().list(parse(querySchema, c.req.query()))))
  app.get('/status', async c => c.json<object>(await status(parse(idSchema, c.req.query()))))
  for (const command of sagaCommands) {
    app.post(`/${command}`, async c => {
      const body = parse<SagaCommandBody>(command === 'cancel' ? cancelSchema : idSchema, await jsonBody(c))
      const { state } = await status(body)
      // Logged first: the command may take effect even if this process never learns its outcome.
      log('info', `an operator requested saga ${command}`, {
        saga: body.type,
        key: body.key,
        state,
        reason: body.reason,
      })
      return c.json<object>(await admin().execute(command, body))
    })
  }
  return app
}
