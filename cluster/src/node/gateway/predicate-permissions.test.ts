import type { TokenRecord } from '@synod/actors'
import { expect, test } from 'vitest'
import { missingPermission } from './permissions.ts'

test('a read token can check a predicate, but cannot make a group track one', () => {
  const token = { name: 'web', read: ['app'], write: [] } as unknown as TokenRecord
  const target = { keyspace: 'app', key: '~', predicate: { type: 'cars', index: 1, value: 1 } }
  const missing = (op: string): string | undefined =>
    missingPermission(token, 'session', { type: 'transact', operations: [{ op, ...target }] })
  expect(missing('check')).toBeUndefined()
  expect(missing('get')).toBe('token web lacks write permission on keyspace app')
})
