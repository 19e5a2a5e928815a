/** Keys and values over HTTP: `/kv/{keyspace}/{key}`. */
import type { Operation, TransactAnswer } from '@synod/actors'
import type { Context } from 'hono'
import { z } from 'zod'
import { bytesRead } from '../backpressure/value-bytes.ts'
import { jsonBody } from '../gateway/body.ts'
import { readResponse } from '../gateway/buffer-limits.ts'
import { requestOf } from '../gateway/http-request.ts'
import { askSession, type TransactingNode, withShownValues } from '../gateway/node.ts'
import { parseKey, parseName, rejectShopWrites } from '../gateway/operations.ts'
import { failure, failureOf, readFailure } from '../gateway/outcome.ts'
import { parse } from '../gateway/parse.ts'
import { HttpProblem, problem } from '../gateway/problem.ts'
import { parameter, type Route } from '../gateway/route.ts'
import { guardedTransact } from './raw-writes.ts'
import { responses } from './schemas.ts'

interface Place {
  readonly keyspace: string
  readonly key: string
}

const writeAnswers = {
  403: 'The keyspace belongs to the shop, or the role, origin or host name is not allowed.',
  404: 'The keyspace does not exist.',
  409: 'The write would drop timers or collections of an actor. `Synod-On-Loss: warn` allows that.',
  504: 'The request timed out, and the outcome is unknown.',
}

const readQuery = {
  maxAgeMs: {
    type: 'integer',
    minimum: 0,
    description: 'Read from the replica on this node, and accept data up to this many milliseconds old.',
  },
}

const scanQuery = {
  prefix: { type: 'string', description: 'Return only keys with this prefix.' },
  after: { type: 'string', description: 'Start after this key.' },
  limit: { type: 'integer', minimum: 1, maximum: 1000, default: 100 },
  ...readQuery,
}

export function kvRoutes(node: TransactingNode, deadlineMs: number): readonly Route[] {
  const tag = 'keys'
  const path = '/kv/{keyspace}/{key}'
  return [
    {
      method: 'GET',
      path: '/kv/{keyspace}',
      tag,
      operationId: 'scanKeys',
      summary: 'List the keys with a prefix, in key order',
      result: responses.scan,
      query: scanQuery,
      answers: {
        200: 'One page of entries.',
        400: 'The query is invalid.',
        404: 'The keyspace does not exist.',
      },
      handle: c => scan(c, node, deadlineMs),
    },
    {
      method: 'GET',
      path,
      tag,
      operationId: 'getKey',
      summary: 'Read a key (linearizable, except with `maxAgeMs` or in eventual keyspaces)',
      result: responses.get,
      query: readQuery,
      answers: {
        200: 'The value and its version.',
        400: 'The key or the query is invalid.',
        404: 'The key or the keyspace does not exist.',
      },
      handle: c => get(c, node, deadlineMs),
    },
    {
      method: 'PUT',
      path,
      tag,
      operationId: 'putKey',
      summary: 'Write a JSON value',
      result: responses.put,
      body: {},
      answers: {
        200: 'The value was written.',
        400: 'The key or the JSON body is invalid.',
        ...writeAnswers,
      },
      handle: c => put(c, node, deadlineMs),
    },
    {
      method: 'DELETE',
      path,
      tag,
      operationId: 'deleteKey',
      summary: 'Delete a key',
      result: responses.delete,
      answers: {
        200: 'The key was deleted. Quorum keyspaces also return this for a missing key.',
        ...writeAnswers,
        404: 'The key or the keyspace does not exist.',
      },
      handle: c => remove(c, node, deadlineMs),
    },
    {
      method: 'POST',
      path: `${path}/cas`,
      tag,
      operationId: 'compareAndSwap',
      summary: 'Compare and swap; `expect: null` means that the key must not exist',
      result: responses.cas,
      body: { type: 'object', required: ['expect', 'value'], properties: { expect: {}, value: {} } },
      answers: {
        200: 'Whether the value matched and was replaced.',
        400: 'The key or the JSON body is invalid.',
        ...writeAnswers,
      },
      handle: c => cas(c, node, deadlineMs),
    },
  ]
}

function place(c: Context): Place {
  return { keyspace: parseName('keyspace', parameter(c, 'keyspace')), key: parseKey(parameter(c, 'key')) }
}

function maxAgeOf(c: Context): { readonly maxAgeMs: number } | undefined {
  const text = c.req.query('maxAgeMs')
  if (text === undefined) return undefined
  if (!/^\d{1,16}$/.test(text))
    throw new HttpProblem(
      `maxAgeMs ${JSON.stringify(text)}: must be a whole number of milliseconds, 0 or more`,
    )
  return { maxAgeMs: Number(text) }
}

async function get(c: Context, node: TransactingNode, deadlineMs: number): Promise<Response> {
  const at = place(c)
  const asked = await askSession(node, { type: 'read', keys: [at], deadlineMs, ...maxAgeOf(c) }, requestOf(c))
  if (asked.status !== 'answered') return readFailure(c, asked)
  const answer = withShownValues(node.rawWriteGuard?.(), asked.result)
  if (answer.type !== 'read') throw new Error(`the session answered a read with ${answer.type}`)
  if (answer.status === 'refused') return noKeyspace(c, answer.detail)
  if (answer.status !== 'ok') return failure(c, answer.status, answer.detail)
  const [found] = answer.values
  const { ageMs, local } = answer
  if (found === undefined || found.version === 0) return missing(c, at, { ageMs, local })
  return readResponse(c, node, bytesRead(answer), () =>
    c.json({ value: found.value, version: found.version, ageMs, local }),
  )
}

async function scan(c: Context, node: TransactingNode, deadlineMs: number): Promise<Response> {
  const keyspace = parseName('keyspace', parameter(c, 'keyspace'))
  const limit = Number(c.req.query('limit') ?? '100')
  if (!Number.isInteger(limit) || limit < 1 || limit > 1_000)
    throw new HttpProblem(
      `limit ${JSON.stringify(c.req.query('limit'))}: must be a whole number from 1 to 1000`,
    )
  const after = c.req.query('after')
  const request = {
    type: 'scan',
    keyspace,
    prefix: c.req.query('prefix') ?? '',
    ...(after === undefined ? {} : { after }),
    limit,
    deadlineMs,
    ...maxAgeOf(c),
  } as const
  const asked = await askSession(node, request, requestOf(c))
  if (asked.status !== 'answered') return readFailure(c, asked)
  const answer = withShownValues(node.rawWriteGuard?.(), asked.result)
  if (answer.type !== 'scanned') throw new Error(`the session answered a scan with ${answer.type}`)
  if (answer.status === 'refused' && node.quorums?.has(keyspace)) throw new HttpProblem(answer.detail)
  if (answer.status === 'refused') return noKeyspace(c, answer.detail)
  if (answer.status !== 'ok') return failure(c, answer.status, answer.detail)
  return readResponse(c, node, bytesRead(answer), () =>
    c.json({ entries: answer.entries, more: answer.more, ageMs: answer.ageMs, local: answer.local }),
  )
}

async function put(c: Context, node: TransactingNode, deadlineMs: number): Promise<Response> {
  const at = place(c)
  const value = await jsonBody(c)
  if (value === null) throw new HttpProblem('the value is null: DELETE the key instead')
  return run(c, node, deadlineMs, [{ op: 'put', ...at, value: value as never }], ([written]) => ({
    value,
    version: written !== undefined && 'version' in written ? written.version : null,
  }))
}

async function remove(c: Context, node: TransactingNode, deadlineMs: number): Promise<Response> {
  const at = place(c)
  const isRegister = node.quorums?.has(at.keyspace) === true
  // A register cannot be looked at and deleted in one step.
  const check: Operation[] = isRegister ? [] : [{ op: 'check', ...at, exists: true }]
  const operations: Operation[] = [...check, { op: 'delete', ...at }]
  return run(
    c,
    node,
    deadlineMs,
    operations,
    () => ({ deleted: true }),
    () => missing(c, at),
  )
}

const casBody = z.strictObject({
  expect: z.json(),
  value: z.json().refine(value => value !== null, 'must not be null'),
})

async function cas(c: Context, node: TransactingNode, deadlineMs: number): Promise<Response> {
  const at = place(c)
  const { expect, value } = parse(casBody, await jsonBody(c))
  const operations: Operation[] = [
    expect === null ? { op: 'check', ...at, exists: false } : { op: 'check', ...at, equals: expect as never },
    { op: 'put', ...at, value: value as never },
  ]
  return run(
    c,
    node,
    deadlineMs,
    operations,
    () => ({ swapped: true }),
    () => c.json({ swapped: false }),
  )
}

type Committed = Extract<TransactAnswer['outcome'], { status: 'committed' }>

/** Runs one transaction. `onCheckFailed` gives this route's answer to a failed check. */
async function run(
  c: Context,
  node: TransactingNode,
  deadlineMs: number,
  operations: readonly Operation[],
  onCommitted: (results: Committed['results']) => object,
  onCheckFailed?: () => Response,
): Promise<Response> {
  rejectShopWrites(operations)
  const asked = await guardedTransact(c, node, deadlineMs, operations)
  if (asked.status !== 'answered') return failure(c, asked.status, asked.detail)
  const { outcome, id, warnings } = asked.result
  if (outcome.status === 'committed') return c.json<object>({ ...onCommitted(outcome.results), warnings })
  if (outcome.status !== 'refused') return failure(c, failureOf(outcome), outcome.detail, id)
  if (outcome.reason === 'checkFailed' && onCheckFailed !== undefined) return onCheckFailed()
  if (outcome.reason === 'invalid') return noKeyspace(c, outcome.detail)
  return problem(c, 400, 'refused', outcome.detail, { members: { reason: outcome.reason } })
}

function missing(c: Context, at: Place, members: Readonly<Record<string, unknown>> = {}): Response {
  return problem(c, 404, 'not-found', `keyspace ${at.keyspace} has no key ${JSON.stringify(at.key)}`, {
    members,
  })
}

function noKeyspace(c: Context, detail: string): Response {
  return problem(c, 404, 'not-found', detail)
}
