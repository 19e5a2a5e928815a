import { seededRandom } from '@synod/runtime/simulation'
import { expect, test } from 'vitest'
import { groupOf, nodes, openFake } from '../../fake-client.fixture.ts'
import { limits } from '../../limits.ts'
import type { Operation } from '../../operations.ts'

const order = { keyspace: 'orders', key: 'a' } as const
const payment = { keyspace: 'payment', key: 'a' } as const
const readOne: Operation[] = [{ op: 'get', ...order }]
const readBoth: Operation[] = [...readOne, { op: 'get', ...payment }]
const readOnly = { isReadOnly: true }

function start(value = 'old') {
  const fake = openFake(seededRandom(1).next)
  const run = (...request: Parameters<typeof fake.transact>) => {
    const pending = fake.transact(...request)
    fake.settle()
    return pending.outcome
  }
  for (const key of [order, payment]) run([{ op: 'put', ...key, value }])
  const leader = (keyspace: string) => fake.groups.group(groupOf(keyspace, 'a')).leader
  const depose = (keyspace: string): void =>
    fake.groups.depose(groupOf(keyspace, 'a'), nodes.find(node => node !== leader(keyspace).node) as never)
  const untilLocked = () => fake.groups.run(100, () => leader('payment').state?.table.held.size === 1)
  return { ...fake, run, leader, depose, untilLocked }
}

test.each<[string, Operation[]]>([
  ['one group', readOne],
  ['two groups', [...readBoth, { op: 'scan', ...order, prefix: '' }]],
  ['a failed check', [...readOne, { op: 'check', ...payment, exists: false }]],
  ['too many bytes', Array.from({ length: 5 }, () => readBoth).flat()],
])('[TX50] %s: the outcome is that of a logged transaction, without a log entry', (_name, operations) => {
  const { run, groups } = start('x'.repeat(500_000))
  const entries = () => [...groups.groups.values()].map(({ log }) => log.length)
  const before = entries()
  const outcome = run(operations, readOnly)
  expect(run(operations, { ...readOnly, fingerprint: 'f', retainMs: 60_000 })).toEqual(outcome)
  groups.run(5_000)
  expect(entries()).toEqual(before)
  const isTooLarge = outcome?.status === 'refused' && outcome.reason === 'tooLarge'
  expect(run(operations)).toEqual(isTooLarge ? { ...outcome, operation: expect.any(Number) } : outcome)
})

test('[TX52] the stale values of a deposed participant are not returned', () => {
  const { run, depose } = start()
  depose('payment')
  run([{ op: 'put', ...payment, value: 'new' }])
  expect(run(readBoth, readOnly)).toMatchObject({ results: [{ value: 'old' }, { value: 'new' }] })
})

test('[TX53] continuous writes in both groups do not abort a reader', () => {
  const { transact, groups } = start()
  for (let ms = 0; ms < 40; ms += 0.25)
    for (const key of [order, payment]) groups.after(ms, () => transact([{ op: 'put', ...key, value: ms }]))
  groups.run(10)
  const read = transact(readBoth, readOnly)
  groups.run(20)
  expect(read.outcome?.status).toBe('committed')
})

test('[TX53] the locks of a lost coordinator expire', () => {
  const { transact, groups, untilLocked, leader } = start()
  transact(readBoth, { ...readOnly, once: true })
  untilLocked()
  Object.assign(groups.faults, { loss: 1 })
  groups.run(900)
  expect(leader('payment').state?.table.held.size).toBe(1)
  groups.run(200)
  expect(leader('payment').state?.table.held.size).toBe(0)
})

test('[TX54] a retry gets the first outcome until newer outcomes displace it', () => {
  const { run, leader } = start('x'.repeat(500_000))
  const keyed = { ...readOnly, id: { session: 'key', sequence: 1 }, fingerprint: 'f' }
  const first = run(readOne, keyed)
  run([{ op: 'put', ...order, value: 'new' }])
  expect(run(readOne, keyed)).toEqual(first)
  expect(run(readBoth, { ...keyed, fingerprint: 'g' })?.status).toBe('conflictingRequest')
  for (let count = 0; count < 10; count++) run(readBoth, readOnly)
  expect(leader('orders').state?.readOnly.recentBytes).toBeLessThanOrEqual(limits.resultBytes)
  expect(run(readOne, keyed)).toMatchObject({ results: [{ value: 'new' }] })
})

test.each([{}, { fingerprint: 'f', retainMs: 60_000 }])(
  '[TX54] a retry gets a result from a new leader: %j',
  key => {
    const { run, depose } = start()
    const request = { ...readOnly, ...key, id: { session: 'client', sequence: 1 } }
    run(readBoth, request)
    depose('orders')
    run([{ op: 'put', ...order, value: 'new' }])
    expect(run(readBoth, request)).toMatchObject({ results: [{ value: 'new' }, { value: 'old' }] })
  },
)
