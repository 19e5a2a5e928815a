import { address, nodeId } from '@synod/runtime/protocol'
import { type Effects, startActor } from '@synod/runtime/testing'
import { expect, test } from 'vitest'
import { k0, k1, map, member, self } from './session.fixture.ts'
import { session } from './session.ts'

const log = address(nodeId('n1'), 'acceptor', 'kv.1')
const leader = member(map.groups['kv.1']?.preferred as string, 'kv.1')
const endorsement = { voter: log, promise: { round: 1, by: 'n2.1' } }
const start = () => startActor(session, { map, endorsingLogs: { paxos: 'acceptor' } }, {}, { self })
const read = (key: string, more = {}) =>
  ({ type: 'read', keys: [{ keyspace: 'kv', key }], deadlineMs: 5_000, ...more }) as const
const targets = ({ sent }: Effects) => sent.map(({ to }) => to)
const responseTo = ({ sent }: Effects) =>
  ({ ...(sent[0]?.message as { tag: number }), type: 'endorsed', endorsement }) as const

test('[EX43] each read carries only the endorsement that was requested for it', () => {
  const actor = start()
  const first = actor.request(read(k1))
  expect([targets(first), targets(actor.request(read(k1)))]).toEqual([[log], [log]])
  const { tag } = responseTo(first)
  expect(actor.message(log, responseTo(first)).sent).toMatchObject([
    { to: leader, message: { tag, endorsement } },
  ])
  expect(actor.message(log, responseTo(first)).sent).toEqual([])
})

test('[EX43] local reads and fast reads need no endorsement', () => {
  expect(targets(start().request(read(k0)))).toEqual([member('n1', 'kv.0')])
  expect(targets(start().request(read(k1, { fast: true })))).toEqual([leader])
})

test('[EX43] a silent log delays reads only until the next tick', () => {
  const actor = start()
  const first = actor.request(read(k1))
  expect(targets(actor.timer('tick'))).toEqual([leader])
  expect(targets(actor.request(read(k1)))).toEqual([leader])
  expect(actor.message(log, responseTo(first)).sent).toEqual([])
  expect(targets(actor.request(read(k1)))).toEqual([log])
})
