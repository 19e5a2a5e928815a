import { expect, test } from 'vitest'
import { nodeWhere, problemOf } from '../gateway.fixture.ts'
import { createGateway } from '../routes/app.ts'
import { type ClientRequest, growthOf, rowsOfBatch, storageGrowth } from './growth.ts'

const at = { keyspace: 'kv', key: 'a' }
const transact = (...operations: Extract<ClientRequest, { type: 'transact' }>['operations'][number][]) =>
  ({ type: 'transact', operations, deadlineMs: 1 }) as const
const asked = { deadlineMs: 1, order: 'o', user: 'u', item: 'i', amount: 1, quantity: 1, price: 1 }

const key = { retainMs: 1, fingerprint: 'f', id: { session: 's', sequence: 1 } }

test.each<[ClientRequest, keyof typeof storageGrowth]>([
  [transact({ op: 'delete', ...at }, { op: 'put', ...at, value: 1 }), 'rows'],
  [transact({ op: 'append', ...at, value: 1 }), 'rows'],
  [transact({ op: 'add', ...at, amount: 1, initial: 0 }), 'rows'],
  [transact({ op: 'get', ...at }, { op: 'delete', ...at }), 'answer'],
  [{ ...transact({ op: 'delete', ...at }), ...key }, 'answer'],
  [transact({ op: 'delete', ...at }, { op: 'check', ...at, exists: true }), 'change'],
  [transact({ op: 'add', ...at, amount: 1 }), 'change'],
  [{ type: 'read', keys: [at], deadlineMs: 1 }, 'nothing'],
  [{ type: 'lookup', id: key.id, ...at, deadlineMs: 1 }, 'nothing'],
  [{ ...asked, type: 'create' }, 'rows'],
  [{ ...asked, type: 'addItem' }, 'rows'],
  [{ ...asked, type: 'checkout', ...key }, 'answer'],
  [{ ...asked, type: 'checkout' }, 'change'],
  [{ ...asked, type: 'removeItem' }, 'change'],
  [{ ...asked, type: 'pay' }, 'change'],
  [{ type: 'find', order: 'o', deadlineMs: 1 }, 'nothing'],
  [{ type: 'batchInit', users: 9, money: 1, deadlineMs: 1 }, 'rows'],
])('%j leaves %s', (request, most) => {
  expect(growthOf(request)).toBe(storageGrowth[most])
})

test('the rows of a batch are counted', () => {
  const batch = { type: 'batchInit', deadlineMs: 1, price: 1 } as const
  expect(rowsOfBatch({ ...batch, orders: 7, items: 8, users: 9 })).toBe(7)
  expect(rowsOfBatch({ ...batch, items: 8, stock: 1 })).toBe(8)
  expect(rowsOfBatch({ type: 'batchInit', users: 9, money: 1, deadlineMs: 1 })).toBe(9)
  expect(rowsOfBatch(transact({ op: 'get', ...at }))).toBe(0)
})

test('[FU1] a request without room for its data is refused with 507, and reaches no actor', async () => {
  const asked: unknown[] = []
  const node = nodeWhere((_to, request) => {
    asked.push(request)
    return Promise.resolve({ outcome: 'timeout' })
  })
  const app = createGateway({
    node: {
      ...node,
      capacityErrorFor: request => (growthOf(request) === storageGrowth.rows ? 'n1 is full' : undefined),
    },
    shop: true,
    deadlineMs: 1,
    metrics: () => [],
    notReady: () => undefined,
    onDefect: () => undefined,
  })
  const put = await app.request('/kv/kv/a', { method: 'PUT', body: '1' })
  expect(await problemOf(put)).toMatchObject({ status: 507, detail: 'n1 is full' })
  expect(await problemOf(await app.request('/payment/create_user', { method: 'POST' }))).toMatchObject({
    type: 'urn:synod:problem:insufficient-storage',
  })
  expect(asked).toEqual([])
  await app.request('/kv/kv/a', { method: 'DELETE' })
  expect(asked).toHaveLength(1)
})
