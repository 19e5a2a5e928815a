import { beforeAll, expect, test } from 'vitest'
import { gateway } from '../gateway.fixture.ts'

interface Operation {
  readonly operationId: string
  readonly security: readonly object[]
  readonly parameters: readonly { readonly name: string; readonly in: string; readonly schema: object }[]
  readonly responses: Readonly<Record<string, { readonly content: Readonly<Record<string, object>> }>>
}
interface Document {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>
  readonly components: { readonly schemas: { readonly Problem: { readonly properties: object } } }
}

let document: Document
beforeAll(async () => {
  document = (await (await gateway().app.request('/openapi.json')).json()) as Document
})

function operations(): [method: string, path: string, operation: Operation][] {
  return Object.entries(document.paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, operation]): [string, string, Operation] => [
      method,
      path,
      operation,
    ]),
  )
}

test('every write accepts an Idempotency-Key, and lists its refusals', () => {
  for (const [method, path, { parameters, responses }] of operations()) {
    const isWrite = method !== 'get'
    expect([path, parameters.some(({ name }) => name === 'Idempotency-Key')]).toEqual([path, isWrite])
    expect([path, '422' in responses]).toEqual([path, isWrite])
    expect([path, '403' in responses]).toEqual([path, '401' in responses])
    expect([path, '401' in responses]).toEqual([path, !['/', '/healthz', '/readyz'].includes(path)])
    expect(responses).toHaveProperty('500')
  }
})

test('numbers in paths are integers with bounds', () => {
  const found = operations().flatMap(([, , { parameters }]) =>
    parameters.filter(parameter => parameter.in === 'path' && !/id$|^key|^prefix$/.test(parameter.name)),
  )
  expect(new Set(found.map(({ name }) => name)).size).toBe(9)
  for (const { schema } of found)
    expect(schema).toMatchObject({ type: 'integer', minimum: expect.any(Number) })
})

test.each([
  ['post', '/orders/checkout/{order_id}', 'text/plain'],
  ['delete', '/orders/remove/{order_id}', 'text/plain'],
  ['post', '/stock/add/{item_id}/{amount}', 'text/plain'],
  ['post', '/payment/pay/{user_id}/{amount}', 'text/plain'],
  ['post', '/payment/add_funds/{user_id}/{amount}', 'application/json'],
  ['post', '/orders/create/{user_id}', 'application/json'],
  ['get', '/kv/{keyspace}/{key}', 'application/json'],
  ['get', '/metrics', 'text/plain'],
])('%s %s answers %s', (method, path, media) => {
  expect(Object.keys(document.paths[path]?.[method]?.responses[200]?.content ?? {})).toEqual([media])
})

test('a problem has members beyond the standard ones', () => {
  expect(Object.keys(document.components.schemas.Problem.properties)).toEqual(
    expect.arrayContaining(['reason', 'operation', 'transaction', 'id']),
  )
})

test('an Idempotency-Key works for every write of the shop', async () => {
  const { app, asked } = gateway(() => ({ status: 'ok', body: 'done' }))
  const headers = { 'Idempotency-Key': 'k' }
  await app.request('/orders/removeItem/7/8', { method: 'DELETE', headers })
  await app.request('/orders/find/7', { headers })
  expect(asked.map(({ request }) => 'id' in request)).toEqual([true, false])
})

test('every operation has a unique ID, and names the bearer scheme unless it is public', () => {
  expect(document.components).toMatchObject({
    securitySchemes: { bearer: { type: 'http', scheme: 'bearer' } },
  })
  for (const [, path, { operationId, security, responses }] of operations()) {
    expect(operationId, path).toMatch(/^[a-z][A-Za-z]+$/)
    const anonymous = /^\/(orders|stock|payment)\//.test(path) ? [{}] : []
    expect(security, path).toEqual('401' in responses ? [{ bearer: [] }, ...anonymous] : [])
  }
  expect(new Set(operations().map(([, , { operationId }]) => operationId)).size).toBe(operations().length)
})
