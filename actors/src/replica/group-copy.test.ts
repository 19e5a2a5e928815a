import { expect, test } from 'vitest'
import { GroupCopy } from './group-copy.ts'
import { listMachine } from './list-machine.fixture.ts'
import { decided, list, settle, slot } from './replica.fixture.ts'

test('a copy of a replica at rest yields entries with the same state', () => {
  const replica = list()
  decided(replica, 1, [slot('a', 'b')])
  replica.timer('tick')
  settle(replica)
  const copy = GroupCopy.ofRows('g', listMachine, replica.rows)
  expect([copy.position.slot, copy.store.size]).toEqual([1, replica.state.host.store.size])

  const fromEntries = new GroupCopy('g', listMachine, copy.position)
  for (const entries of copy.entries()) fromEntries.add(entries)
  fromEntries.complete([])
  const { position, store } = fromEntries
  expect([position, ...store.scan()]).toEqual([copy.position, ...copy.store.scan()])
})
