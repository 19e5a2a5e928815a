import { type Event, nodeId } from '@synod/runtime/protocol'
import { TestOutbox } from '@synod/runtime/testing'
import { expect, test } from 'vitest'
import { HostedLeaderOutbox } from '../../replicated/leader-outbox.ts'
import type { Seat } from '../../replicated/state-machine.ts'
import type { Invoke } from './once.ts'
import { type OnceRequest, onceLeader } from './once-leader.ts'

test('[RM7] a command that is repeated before it is applied enters the log once, and all callers get the result', () => {
  const out = new TestOutbox()
  const box = new HostedLeaderOutbox(out, 5, new Set())
  const side = onceLeader(() => null)
  const seat = { node: nodeId('n1') } as Seat
  const state = side.start(seat, box)
  const command = { name: 'add', args: { by: 1 }, session: 's', sequence: 1, firstIncomplete: 1 }
  const ask = (id: number, more = {}) => {
    const message: OnceRequest = { type: 'command', ...command, ...more }
    const event = { kind: 'request', request: { node: nodeId('n2'), id }, message } as Event<OnceRequest>
    side.receive(state, seat, event, box)
  }
  ask(1)
  ask(2)
  ask(3, { args: { by: 2 } })
  expect(box.commands).toHaveLength(2)
  side.applied(state, seat, box.commands[0] as Invoke, { ok: true, result: 7 }, box)
  expect(out.take().replies.map(({ request }) => request.id)).toEqual([1, 2])
  ask(4)
  expect(box.commands).toHaveLength(3)
})
