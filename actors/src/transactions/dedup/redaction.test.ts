import { seededRandom } from '@synod/runtime/simulation'
import { expect, test } from 'vitest'
import { placement } from '../../sharding/shard-map.ts'
import { nodes, openFake } from '../fake-client.fixture.ts'
import { sweepLimits } from '../leader/sweep.ts'
import type { Operation } from '../operations.ts'
import { table } from '../rows.ts'
import { pendingErasures, purgeRequestIn } from './redaction.ts'

test('[PG1, PG2] a new leader redacts the responses of the erased tenant on every page, and no others', () => {
  const { transact, settle, groups } = openFake(seededRandom(1).next)
  const write = { op: 'delete', keyspace: 'orders', key: 'other' } as const
  const run = (operation: Operation): void => {
    transact([write, operation], { retainMs: 3_600_000 })
    settle()
  }
  for (const keyspace of ['orders', 'payment']) {
    for (const tenant of ['globex', 'initech']) {
      const row = { keyspace, key: `${tenant}/a` }
      run({ op: 'put', ...row, value: tenant })
      run({ op: 'get', ...row })
      run({ op: 'scan', ...row, prefix: tenant })
      run({ op: 'check', ...row, exists: false })
    }
  }
  for (let count = 0; count < sweepLimits.rows; count++) transact([write])
  const responsesWith = (text: string): number =>
    [...table.records(groups.store('orders.0')).scan()].filter(row => JSON.stringify(row).includes(text))
      .length
  expect(responsesWith('globex')).toBe(6)

  run({ ...write, erases: placement('globex/') })
  groups.depose('orders.0', nodes.find(node => node !== groups.group('orders.0').leader.node) as never)
  groups.run(10_000)
  expect([responsesWith('globex'), responsesWith('initech')]).toEqual([0, 6])
  const store = groups.store('orders.0')
  expect(pendingErasures(store)).toEqual([])
  expect(purgeRequestIn(store)).toBe(groups.group('orders.0').log.length)
})
