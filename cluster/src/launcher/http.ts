/**
 * The launcher's API: the state of the cluster, and the faults that only a launcher can cause. The base port forwards
 * requests to it.
 */
import { join } from 'node:path'
import { type EventLog, readRecording } from '@synod/runtime/host'
import { type Context, Hono } from 'hono'
import { bodyLimit } from 'hono/body-limit'
import type { ContentfulStatusCode } from 'hono/utils/http-status'
import { z } from 'zod'
import { clusterLine } from '../config/command.ts'
import type { ClusterConfig } from '../config/config.ts'
import { auditActions } from '../node/admin/audit-log.ts'
import { askedEvents } from '../node/admin/event-query.ts'
import { recordingName, sendExcerpt } from '../node/admin/recording.ts'
import { jsonBody } from '../node/gateway/body.ts'
import { principalIn } from '../node/gateway/http-request.ts'
import { parse } from '../node/gateway/parse.ts'
import { HttpProblem } from '../node/gateway/problem.ts'
import { viewerRouteProblem } from '../node/gateway/viewer-access.ts'
import type { EventRing } from '../node/logging/event-ring.ts'
import type { Log } from '../node/logging/log.ts'
import { exitCode, Failure } from '../process/failure.ts'
import { faultSchema } from './faults/fault-requests.ts'
import type { ActiveFault, Faults } from './faults/faults.ts'
import { checkCrashGroup, type WatchedCluster, waitForEffect, waitForLeader } from './faults/wait.ts'
import type { NodeStatus } from './node-process.ts'
import type { Secrets } from './secrets.ts'

/** An order for a fault has some hundred bytes. */
const maxBodyBytes = 64 * 1024

const rotationSchema = z.strictObject({ step: z.int().min(1).max(3) })

export interface ClusterView {
  readonly cluster: string
  /** Null, like the process, if the nodes have no common launcher. */
  readonly data: string | null
  readonly launcherPid: number | null
  readonly faultsAllowed: boolean
  readonly faults: readonly ActiveFault[]
  readonly nodes: readonly NodeStatus[]
  /** Null if this installation has none. */
  readonly dashboard: NodeStatus | null
}

export interface LauncherPort extends WatchedCluster {
  readonly config?: Pick<ClusterConfig, 'app'>
  view(): ClusterView & { readonly data: string }
  /** Starts one more node, which joins the running cluster. */
  join(isReadReplica?: boolean): Promise<NodeStatus>
  /** Replaces the process of a node, and resolves when the new one is ready. */
  restart?(id: string): Promise<NodeStatus>
  /** Undefined unless the cluster was started with faults. */
  readonly faults: Faults | undefined
  readonly events: EventRing
  readonly tape?: EventLog
  readonly secrets?: Secrets
}

export function launcherApp(launcher: LauncherPort, audit?: Log): Hono {
  const app = new Hono()
  app.use(async (c, next) => {
    const detail = viewerRouteProblem(principalIn(c), c.req.path)
    return detail === undefined ? next() : problem(c, 403, detail)
  })
  if (audit !== undefined) app.use(auditActions(audit))
  const onError = (c: Context) => problem(c, 413, `the request body must not exceed ${maxBodyBytes} bytes`)
  app.use(bodyLimit({ maxSize: maxBodyBytes, onError }))
  app.get('/api/cluster', c => c.json(launcher.view()))
  app.post('/api/nodes', async c => c.json(await launcher.join(c.req.query('readReplica') === 'true')))
  app.post('/api/nodes/:id/restart', async c => c.json(await launcher.restart?.(c.req.param('id'))))
  app.get('/api/events', c => c.json(askedEvents(c, launcher.events)))
  app.get('/api/recording', c => sendRecording(c, launcher))
  app.get('/api/leader', async c =>
    c.json({ leader: await waitForLeader(launcher, c.req.query('group'), c.req.raw.signal) }),
  )
  const { faults, secrets } = launcher
  if (secrets !== undefined) {
    app.get('/api/secret', c => c.json(secrets.progress()))
    app.post('/api/secret', async c => c.json(secrets.begin(parse(rotationSchema, await jsonBody(c)).step)))
  }
  if (faults === undefined) {
    app.all('/api/faults', c => {
      const remedy = `stop it, then run: ${clusterLine('start', '--faults', '--data', launcher.view().data)}`
      const what = 'fault injection is disabled, because the cluster was started without --faults'
      return problem(c, 404, `${what}; ${remedy} (the data is kept)`)
    })
  } else {
    app.get('/api/faults', c => c.json(faults.list()))
    app.post('/api/faults', c => change(c, launcher, faults))
    app.delete('/api/faults', c => change(c, launcher, faults))
  }
  app.notFound(c => problem(c, 404, `there is no ${c.req.method} ${c.req.path} here`))
  app.onError((error, c) => {
    if (error instanceof HttpProblem) return problem(c, error.status, error.message)
    if (error instanceof Failure)
      return problem(c, error.exitCode === exitCode.usage ? 400 : 409, error.message)
    return problem(c, 500, error.message)
  })
  return app
}

/** Query: that of a node, and `node` for the recordings of a node that may be down. */
function sendRecording(c: Context, launcher: LauncherPort): Response {
  const node = c.req.query('node')
  const { data, nodes } = launcher.view()
  if (node === undefined) return sendExcerpt(c, (...part) => launcher.tape?.read(...part) ?? [])
  if (!nodes.some(({ id }) => id === node)) throw new HttpProblem(`there is no node ${node}`)
  const name = recordingName(c, 'tape')
  return sendExcerpt(c, (...part) => readRecording(join(data, node), name, ...part))
}

async function change(c: Context, launcher: LauncherPort, faults: Faults): Promise<Response> {
  const order =
    c.req.method === 'DELETE' ? ({ kind: 'reset' } as const) : parse(faultSchema, await jsonBody(c))
  if (order.kind === 'crash' && launcher.config?.app !== undefined) await checkCrashGroup(launcher, order)
  const before = launcher.view().nodes
  await (order.kind === 'reset' ? faults.reset() : faults.cause(order))
  if (c.req.query('wait') === 'true') await waitForEffect(launcher, order, before, c.req.raw.signal)
  return c.json(faults.list())
}

function problem(c: Context, status: ContentfulStatusCode, detail: string): Response {
  // Wrong input gets the type that the gateway gives it, so the command line exits with "usage".
  const type = status === 400 ? 'urn:synod:problem:bad-request' : 'about:blank'
  const body = { type, title: 'Rejected by the launcher', status, detail }
  return c.body(JSON.stringify(body), status, { 'Content-Type': 'application/problem+json' })
}
