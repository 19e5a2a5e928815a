/**
 * The actors of an application, by type and key. Keys go in the query or the body, because a
 * path cannot hold a key like `..`.
 */
import { sizeOf } from '@synod/actors'
import type { Json } from '@synod/runtime/protocol'
import type { Context, MiddlewareHandler } from 'hono'
import { z } from 'zod'
import { jsonBody } from '../gateway/body.ts'
import { readResponse } from '../gateway/buffer-limits.ts'
import { principalIn } from '../gateway/http-request.ts'
import type { GatewayNode } from '../gateway/node.ts'
import { parse } from '../gateway/parse.ts'
import { hasPermission } from '../gateway/permissions.ts'
import { scopeOf } from '../gateway/principal.ts'
import { forbidden, unavailable } from '../gateway/problem.ts'
import type { Route } from '../gateway/route.ts'
import { isSecretType, isViewer, rejectViewerOfType } from '../gateway/viewer-access.ts'
import {
  type ActorDetails,
  type ActorList,
  type ActorName,
  type ActorQuery,
  type CallResult,
  callPhases,
  type EntryList,
  type EntryQuery,
  type IndexList,
  type IndexMatches,
  type IndexQuery,
  type MethodCall,
  pageLimits,
  type TypeList,
} from './actor-messages.ts'
import { idempotencyKey } from './idempotency.ts'
import { actorResponses } from './schemas.ts'

/** Provided by the application in this process. Expected failures are thrown as `HttpProblem`. */
export interface ActorService {
  readonly keyspace: string
  types(): Promise<TypeList>
  list(query: ActorQuery): Promise<ActorList>
  get(name: ActorName): Promise<ActorDetails>
  indexes(type: string): Promise<IndexList>
  find(query: IndexQuery): Promise<IndexMatches>
  entries(query: EntryQuery): Promise<EntryList>
  call(call: MethodCall, idempotencyKey: string | undefined): Promise<CallResult>
}

export interface ActorRoutePorts {
  /** Undefined while the application starts. */
  service(): ActorService | undefined
  readonly audit: MiddlewareHandler
  log(message: string, fields: Readonly<Record<string, unknown>>): void
}

export const actorTag = 'actors'

const type = z.string().max(100)
const key = z.string().max(1_024)
const paging = { after: key.optional(), limit: z.coerce.number().int().min(1).max(pageLimits.max).optional() }
const nameSchema = z.strictObject({ type, key })
const listSchema = z.strictObject({ type, prefix: key.optional(), ...paging })
const entriesSchema = nameSchema.extend({ collection: key, reverse: z.stringbool().optional(), ...paging })
const findSchema = z.strictObject({
  type,
  index: key,
  value: z.string().max(4_096),
  reverse: z.stringbool().optional(),
  ...paging,
  // The cursor holds an index value and a key.
  after: z.string().max(12_000).optional(),
})
const callSchema = nameSchema.extend({
  method: z.string().max(255),
  args: z.custom<Json>().optional(),
  tagged: z.boolean().optional(),
})
const reportSchema = callSchema.extend({ phase: z.enum(callPhases) })

export function actorRoutes(node: GatewayNode, ports: ActorRoutePorts): readonly Route[] {
  return [...readRoutes(node, ports), ...callRoutes(ports)]
}

function readRoutes(node: GatewayNode, ports: ActorRoutePorts): readonly Route[] {
  const reading = <Query extends { readonly type?: string }>(
    schema: z.ZodType<Query>,
    read: (service: ActorService, query: Query, c: Context) => Promise<object>,
  ): Pick<Route, 'method' | 'tag' | 'query' | 'handle'> => ({
    method: 'GET',
    tag: actorTag,
    query: (jsonSchemaOf(schema).properties ?? {}) as Record<string, object>,
    async handle(c) {
      const service = authorize(c, ports, 'read')
      const query = parse(schema, c.req.query())
      if (query.type !== undefined) rejectViewerOfType(principalIn(c), query.type)
      const body = await read(service, query, c)
      return readResponse(c, node, sizeOf(body as Json, Number.POSITIVE_INFINITY), () => c.json(body))
    },
  })
  const invalid = { 400: 'The query is invalid.' }
  const undefinedType = { 404: 'This member does not define the actor type.' }
  return [
    {
      ...reading(z.strictObject({}), (service, _, c) => typesFor(service, c)),
      path: '/app/types',
      operationId: 'listActorTypes',
      summary: 'Count the stored actors of each type',
      result: actorResponses.types,
      answers: { 200: 'The types that have stored actors.', ...invalid },
    },
    {
      ...reading(listSchema, (service, query) => service.list(query)),
      path: '/app/actors',
      operationId: 'listActors',
      summary: 'List the actors of a type, in key order',
      result: actorResponses.list,
      answers: { 200: 'One page of actors.', ...invalid },
    },
    {
      ...reading(nameSchema, (service, name) => service.get(name)),
      path: '/app/actor',
      operationId: 'getActor',
      summary: 'Read the stored state, counters, timers and collection lengths of an actor',
      result: actorResponses.get,
      answers: { 200: 'The actor.', ...invalid, 404: 'The actor is not stored.' },
    },
    {
      ...reading(z.strictObject({ type }), (service, query) => service.indexes(query.type)),
      path: '/app/indexes',
      operationId: 'listIndexes',
      summary: 'List the indexes of an actor type',
      result: actorResponses.indexes,
      answers: { 200: 'The indexes that this member defines.', ...invalid, ...undefinedType },
    },
    {
      ...reading(findSchema, (service, query) => service.find(query)),
      path: '/app/find',
      operationId: 'findActors',
      summary: 'Find actors by an index value, or by its leading elements',
      result: actorResponses.find,
      answers: { 200: 'One page of actors, in index order.', ...invalid, ...undefinedType },
    },
    {
      ...reading(entriesSchema, (service, query) => service.entries(query)),
      path: '/app/entries',
      operationId: 'listEntries',
      summary: 'List the entries of a collection',
      result: actorResponses.entries,
      answers: { 200: 'One page of entries. It is empty for an unknown collection.', ...invalid },
    },
  ]
}

async function typesFor(service: ActorService, c: Context): Promise<TypeList> {
  const list = await service.types()
  if (!isViewer(principalIn(c))) return list
  const types = list.types.map(one => (isSecretType(one.type) ? { ...one, isForbidden: true as const } : one))
  return { ...list, types }
}

function callRoutes(ports: ActorRoutePorts): readonly Route[] {
  const common = { method: 'POST', tag: actorTag, middleware: ports.audit } as const
  // The audit log has the body only after the response, and a long key displaces the method there.
  const logCall = (c: Context, { type, key, method }: MethodCall): void =>
    ports.log('an operator requested a method call', {
      actorType: type,
      key,
      method,
      idempotencyKey: idempotencyKey(c),
      tokenName: principalIn(c)?.name,
    })
  return [
    {
      ...common,
      path: '/app/call',
      operationId: 'callActor',
      summary: 'Call a method on this member',
      body: jsonSchemaOf(callSchema),
      result: actorResponses.call,
      answers: {
        200: 'The call committed.',
        400: 'The type, key, method or argument is invalid.',
        404: 'This member does not define the actor type.',
        409: 'The method threw an error. No changes were applied.',
        504: 'The request timed out, and the outcome is unknown.',
      },
      async handle(c) {
        const service = authorize(c, ports, 'write')
        const call = parse(callSchema, await jsonBody(c))
        logCall(c, call)
        return c.json<object>(await service.call(call, idempotencyKey(c)))
      },
    },
    {
      ...common,
      path: '/app/call-report',
      operationId: 'reportActorCall',
      summary: 'Add a call that a client runs to the audit log',
      body: jsonSchemaOf(reportSchema),
      result: { type: 'object' },
      answers: { 200: 'The report was logged.' },
      async handle(c) {
        authorize(c, ports, 'write')
        const report = parse(reportSchema, await jsonBody(c))
        if (report.phase === 'started') logCall(c, report)
        return c.json({})
      },
    },
  ]
}

/** The application reads and commits without a token, so this is the only check of keyspace permissions. */
function authorize(c: Context, ports: ActorRoutePorts, access: 'read' | 'write'): ActorService {
  const service = ports.service()
  if (service === undefined) throw unavailable('this member is starting')
  const token = scopeOf(principalIn(c))
  if (token === undefined || hasPermission(token, access, service.keyspace)) return service
  throw forbidden(`token ${token.name} lacks ${access} permission on keyspace ${service.keyspace}`)
}

function jsonSchemaOf(schema: z.ZodType): { readonly properties?: object | undefined } {
  return z.toJSONSchema(schema, { io: 'input', unrepresentable: 'any' })
}
