/** Uses the client library of a release as its guide shows: `node client.ts SOURCE URL…`. */

import assert from 'node:assert/strict'
import { join } from 'node:path'
import type * as Library from '../../cluster/src/client/index.ts'
import { ownerToken } from '../as-owner.fixture.ts'

const [source = '', ...urls] = process.argv.slice(2)
const { connect, DefiniteError, Refused } = (await import(
  join(source, 'cluster/src/client/index.ts')
)) as typeof Library

const db = connect(urls, { token: ownerToken(...urls), deadlineMs: 30_000 })
await db.put('kv', 'a', 1)
const { value, version } = (await db.get('kv', 'a')) ?? {}
assert.deepEqual([value, typeof version], [1, 'number'])
assert.deepEqual([await db.cas('kv', 'a', 1, 2), await db.cas('kv', 'a', 1, 3)], [true, false])

const pay = (amount: number) =>
  db.run([
    { op: 'add', keyspace: 'kv', key: 'ann', amount: -amount, min: 0, initial: 100 },
    { op: 'add', keyspace: 'kv', key: 'bob', amount, initial: 0 },
  ])
await pay(60)
const refused = await pay(60).catch((error: unknown) => error)
assert.ok(refused instanceof Refused)
assert.deepEqual([refused.reason, refused.operation], ['outOfBounds', 0])
await assert.rejects(
  db.put('stock', 'a', 1),
  error => error instanceof DefiniteError && /^invalid/.test(error.message),
)

// They meet, and start over.
await db.put('kv', 'seats', 30)
const take = () =>
  db.transaction(async tx => {
    const seats = (await tx.get<number>('kv', 'seats')) ?? 0
    tx.put('kv', 'seats', seats - 1)
    tx.delete('kv', 'a')
  })
await Promise.all(Array.from({ length: 20 }, take))
assert.deepEqual([(await db.get('kv', 'seats'))?.value, await db.get('kv', 'a')], [10, undefined])
await db.run(['ann', 'bob', 'seats'].map(key => ({ op: 'delete', keyspace: 'kv', key })))
db.close()
