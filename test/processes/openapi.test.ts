/** Checks the OpenAPI document against a real node's responses, and compiles and runs a client generated from it. */

import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { z } from 'zod'
import { asOwner, ownerHeaders } from '../as-owner.fixture.ts'
import { RealCluster, root } from './cluster.fixture.ts'
import { type OpenApi, routesOf } from './openapi.fixture.ts'

let cluster: RealCluster
let text: string
beforeAll(async () => {
  cluster = await RealCluster.start('--nodes', '1')
  text = await (await asOwner(`${cluster.url(0)}/openapi.json`)).text()
})
afterAll(() => cluster?.destroy())

const on = (key: string) => ({ keyspace: 'kv', key })
const operations = [
  { op: 'scan', ...on('a'), prefix: 'a' },
  { op: 'get', ...on('a') },
  { op: 'get', ...on('missing') },
  { op: 'check', ...on('a'), exists: true },
  { op: 'put', ...on('b'), value: [1] },
  { op: 'add', ...on('c'), amount: 1, initial: 0 },
  { op: 'append', ...on('d'), value: 1 },
  { op: 'delete', ...on('e') },
]

test('the response of every operation matches its schema, with no undocumented fields', async () => {
  const document: OpenApi = JSON.parse(text, (_, value) =>
    value?.properties ? { ...value, additionalProperties: false } : value,
  )
  const routes = routesOf(document)
  const remaining = new Set(routes.map(({ operation }) => operation.operationId))
  // All other path parameters are 1.
  const values: Record<string, unknown> = { ...on('a'), n: 3, starting_stock: 100, starting_money: 100 }

  async function call(id: string, body?: unknown, status = 200) {
    const route = routes.find(({ operation }) => operation.operationId === id)
    if (route === undefined) throw new Error(`there is no operation ${id}`)
    const path = route.path.replace(/\{(\w+)\}/g, (_, name) => String(values[name] ?? 1))
    const response = await asOwner(cluster.url(0) + path, {
      method: route.method,
      body: JSON.stringify(body),
    })
    const [media = ''] = response.headers.get('content-type')?.split(';') ?? []
    const result = media.endsWith('json') ? await response.json() : await response.text()
    expect(response.status, `${id}: ${JSON.stringify(result)}`).toBe(status)
    const content = route.operation.responses[status]?.content[media] as { schema: object }
    const schema = '$ref' in content.schema ? document.components.schemas.Problem : content.schema
    expect(schema, id).toHaveProperty('type')
    expect(z.fromJSONSchema(schema as never).safeParse(result).error, id).toBeUndefined()
    remaining.delete(id)
    return result as { id?: string }
  }

  await call('putKey', 'one')
  await call('compareAndSwap', { expect: 'one', value: { two: 2 } })
  values.id = (await call('runTransaction', { operations })).id
  for (const id of ['getKey', 'scanKeys', 'deleteKey']) await call(id)
  await call('getKey', undefined, 404)
  await call('runTransaction', { operations }, 409)
  for (const id of ['initItems', 'initUsers', 'initOrders', 'removeOrder']) await call(id)
  Object.assign(values, await call('createOrder'))
  for (const id of ['addOrderItem', 'payOrder', 'cancelPayment']) await call(id)
  for (const id of remaining) await call(id)
})

const program = `
import createClient from 'openapi-fetch'
import type { operations, paths } from './synod.js'
const api = createClient<paths>({ baseUrl: 'NODE', headers: HEADERS })
const path = { keyspace: 'kv', key: 'greeting' }
const missing = await api.GET('/kv/{keyspace}/{key}', { params: { path } })
const problem: string | undefined = missing.error?.type
await api.PUT('/kv/{keyspace}/{key}', { params: { path, header: { 'Idempotency-Key': 'k' } }, body: 'hello' })
const found = await api.GET('/kv/{keyspace}/{key}', { params: { path } })
const version: number | undefined = found.data?.version
const { data } = await api.POST('/tx', { body: { operations: [{ op: 'delete', ...path }] } })
const status: 'committed' | undefined = data?.status
console.log(problem, found.data?.value, typeof version, status)

export type Named = operations['runTransaction']
// @ts-expect-error
export const wrongResponse: string | undefined = found.data?.version
// @ts-expect-error
export const wrongRequest = () => api.POST('/tx', { body: { operations: [{ op: 'add', ...path }] } })
`

test('a generated client compiles and runs', async () => {
  const cwd = mkdtempSync(join(tmpdir(), 'synod-openapi-'))
  onTestFinished(() => rmSync(cwd, { recursive: true }))
  const run = (file: string, ...args: readonly string[]) => promisify(execFile)(file, args, { cwd })
  // The generator needs the compiler API of TypeScript 5, so it is not installed in the workspace.
  const dependencies = { 'openapi-fetch': '0.17.0', 'openapi-typescript': '7.13.0', typescript: '5.9.3' }
  writeFileSync(join(cwd, 'package.json'), JSON.stringify({ type: 'module', dependencies }))
  writeFileSync(join(cwd, 'openapi.json'), text)
  writeFileSync(
    join(cwd, 'client.ts'),
    program.replace('NODE', cluster.url(0)).replace('HEADERS', JSON.stringify(ownerHeaders(cluster.url(0)))),
  )
  await run('npm', 'install', '--prefer-offline', '--no-audit', '--no-fund')
  await run('node_modules/.bin/openapi-typescript', 'openapi.json', '--output', 'synod.ts')
  await run(join(root, 'node_modules/.bin/tsc'), '--noEmit', '--strict', '--module', 'nodenext', 'client.ts')
  expect((await run(process.execPath, 'client.ts')).stdout).toBe(
    'urn:synod:problem:not-found hello number committed\n',
  )
})
