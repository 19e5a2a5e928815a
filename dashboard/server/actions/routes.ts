/** Requests that do something on the cluster. Each one has a command that does the same. */
import {
  commandQueue,
  commandRun,
  Failure,
  outcomeUnknownExitCode,
  type QueueLimits,
  queueCommands,
  runCommands,
  type SignalBody,
  signalRun,
  startQueueDrain,
} from '@synod/cli'
import { clientNodes, HttpProblem, jsonBody, parse } from '@synod/cli/edge'
import { orderFrom } from '@synod/cli/workloads'
import { type Context, Hono } from 'hono'
import { z } from 'zod'
import { forwardTo } from '../cluster/launcher.ts'
import type { Sources } from '../views/view.ts'
import { loadSchema } from './load.ts'
import { runSchema } from './scenarios.ts'

export const actionPaths: readonly string[] = [
  '/api/order',
  '/api/load',
  '/api/stories',
  '/api/leads',
  '/api/sagas',
  '/api/queues',
]

/** A person clicks now and then. More orders are a load. */
const maxOrders = 8

/** `fault`: as for `POST /api/faults`, caused just before the checkout. */
const orderSchema = z.strictObject({
  fault: z.looseObject({ kind: z.string(), node: z.string().optional() }).optional(),
})

const runIdSchema = z.strictObject({ type: z.string(), key: z.string() })
const sagaSchema = runIdSchema.extend({
  reason: z.string().optional(),
  force: z.boolean().optional(),
  from: z.array(z.string()).optional(),
  steps: z.array(z.string()).optional(),
})
const signalSchema = runIdSchema.extend({
  name: z.string(),
  value: z.custom<SignalBody['value']>().optional(),
  id: z.string().optional(),
})
const queueNameSchema = z.strictObject({ name: z.string() })
/** The member validates the limits. */
const queueSchema = queueNameSchema.extend({ limits: z.custom<QueueLimits | null>().optional() })

export function actionRoutes({ cluster, load, scenarios }: Sources): Hono {
  let orders = 0
  return new Hono()
    .post('/api/order', async c => {
      if (orders >= maxOrders) {
        const detail = `${orders} orders are in flight; wait for them to complete, or use the load generator`
        throw new HttpProblem(detail, 503, 'overloaded')
      }
      const { fault } =
        c.req.header('content-type') === undefined ? {} : parse(orderSchema, await jsonBody(c))
      orders += 1
      try {
        const nodes = await clientNodes((await cluster.view()).nodes, cluster.adminToken)
        if (fault === undefined) return c.json(await orderFrom(nodes, cluster.adminToken))
        // Its client should not notice by a broken connection.
        const others = nodes.toSorted((one, other) => {
          return Number(one.id === fault.node) - Number(other.id === fault.node)
        })
        return c.json(await orderFrom(others, cluster.adminToken, () => cluster.cause(fault)))
      } finally {
        orders -= 1
      }
    })
    .get('/api/load', c => c.json(load.view))
    .post('/api/load', async c => c.json(load.start(parse(loadSchema, await bodyOf(c))), 202))
    .delete('/api/load', c => c.json(load.stop(), 202))
    .post('/api/stories/:name', async c => {
      await scenarios.start(c.req.param('name'), parse(runSchema, await bodyOf(c)))
      return c.json(scenarios.view, 202)
    })
    .delete('/api/stories', c => {
      scenarios.stop()
      return c.json(scenarios.view, 202)
    })
    .post('/api/sagas/signal', async c => {
      const body = parse(signalSchema, await jsonBody(c))
      return c.json(await signalRun(await cluster.running(), body).catch(throwAsProblem))
    })
    .post('/api/sagas/:command', async c => {
      const { command } = parse(z.object({ command: z.enum(runCommands) }), c.req.param())
      const body = parse(sagaSchema, await jsonBody(c))
      return c.json<object>(await commandRun(await cluster.running(), command, body).catch(throwAsProblem))
    })
    .post('/api/queues/drain', async c => {
      const { name } = parse(queueNameSchema, await jsonBody(c))
      return c.json(await startQueueDrain(await cluster.running(), name).catch(throwAsProblem))
    })
    .post('/api/queues/:command', async c => {
      const { command } = parse(z.object({ command: z.enum(queueCommands) }), c.req.param())
      const body = parse(queueSchema, await jsonBody(c))
      await commandQueue(await cluster.running(), command, body).catch(throwAsProblem)
      return c.body(null, 204)
    })
    .post('/api/leads', async c => {
      const node = (await cluster.view()).nodes.find(({ state }) => state === 'ready')
      if (node === undefined) throw new HttpProblem('no node is ready', 503, 'unavailable')
      return forwardTo(c, `${node.url}/admin/leads`, cluster.adminToken, node.id)
    })
}

function throwAsProblem(error: unknown): never {
  if (!(error instanceof Failure)) throw error
  throw error.exitCode === outcomeUnknownExitCode
    ? new HttpProblem(error.message, 504, 'outcome-unknown')
    : new HttpProblem(error.message, 409, 'refused')
}

/** Everything in it has a default. */
async function bodyOf(c: Context): Promise<unknown> {
  return (await c.req.text()) === '' ? {} : jsonBody(c)
}
