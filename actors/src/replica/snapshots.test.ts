/** A snapshot travels in chunks and is staged; then a single row switches to it (RP3). */
import { encode, Restart } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import { capturedRow } from '../replicated/captured-rows.ts'
import { at, groupOf, sent } from '../replicated/group.fixture.ts'
import type { StateMachine } from '../replicated/state-machine.ts'
import { listMachine } from './list-machine.fixture.ts'
import { aMap, entries, run } from './map-machine.fixture.ts'
import { aReplica, decided, items, list, own, proposer, type Replica, slot, tell } from './replica.fixture.ts'
import type { Capture } from './state.ts'

const tuning = { chunkBytes: 20 }

function server() {
  const other = aReplica(
    listMachine,
    {},
    { self: at('n2', 'learner'), config: groupOf(3, tuning) },
  ) as unknown as Replica
  decided(other, 1, [slot('a', 'b'), slot('c', 'd')])
  return other
}

/** The chunk that n1 gets for this request. */
function chunkFrom(from: Replica, asked: Record<string, unknown>): Record<string, unknown> {
  return sent(tell(from, asked, at('n1', 'learner')), 'replica.snapshotChunk')[0]?.message ?? {}
}

/** Asks for one chunk after the other and takes each, until `stop` returns true. */
function pull(
  replica: Replica,
  from: Replica,
  stop: (chunks: number) => boolean = () => false,
  saw: (effects: ReturnType<typeof tell>) => void = () => undefined,
) {
  let asked = sent(tell(replica, { type: 'log.needSnapshot', node: 'n2', slot: 2 }), 'replica.snapshotAsked')
  for (let chunks = 0; asked[0] !== undefined && !stop(chunks); chunks++) {
    const chunk = chunkFrom(from, asked[0].message)
    const effects = tell(replica, chunk, from.self)
    saw(effects)
    asked = sent(effects, 'replica.snapshotAsked')
    if (asked.length === 0) return effects
  }
  return undefined
}

test('[RP3] chunks are staged, and one row switches to them', () => {
  const replica = list()
  const other = server()
  const last = pull(replica, other)
  expect(items(replica)).toEqual(['a', 'b', 'c', 'd'])
  expect(replica.state.host.digest).toBe(other.state.host.digest)
  expect(last?.writes).toContainEqual({
    save: 'state',
    value: expect.objectContaining({ generation: 2, applied: 2 }),
  })
  expect(last && sent(last, 'replay')).toEqual([
    { to: own, message: { type: 'replay', from: 3, flushed: 2 } },
  ])
  replica.restart()
  expect(items(replica)).toEqual(['a', 'b', 'c', 'd'])
})

test('[RP3] an entry that is longer than a chunk arrives in pieces, each once', () => {
  const long = 'x'.repeat(95)
  const other = aMap({ chunkBytes: 20 })
  run(other, { key: 'a', value: 1 }, { key: 'b', value: long }, { key: 'c', value: 3 })
  const replica = aMap({ chunkBytes: 20 })
  let asked = sent(tell(replica, { type: 'log.needSnapshot', node: 'n1', slot: 1 }), 'replica.snapshotAsked')
  const pieces: unknown[] = []
  for (; asked[0] !== undefined; ) {
    const chunk = chunkFrom(other, asked[0].message)
    expect((chunk.entries as Uint8Array).length).toBeLessThanOrEqual(20)
    if (chunk.from !== undefined) pieces.push(chunk.from)
    const next = tell(replica, chunk, asked[0].to)
    expect(tell(replica, chunk, asked[0].to)).toMatchObject({ sent: [], writes: [] })
    asked = sent(next, 'replica.snapshotAsked')
  }
  expect(pieces).toEqual([0, 20, 40, 60, 80, 100])
  replica.restart()
  expect(entries(replica)).toEqual(entries(other))
})

test('[RP3] a chunk has as many rows as fit', () => {
  for (const chunkBytes of [1, 20, 35, 60, 100, 200, 400, 1_000, 100_000]) {
    const other = aReplica(
      listMachine,
      {},
      { self: at('n2', 'learner'), config: groupOf(3, { chunkBytes }) },
    ) as unknown as Replica
    decided(other, 1, [slot(...Array.from({ length: 40 }, (_, id) => `${id}`.repeat(1 + (id % 5))))])
    const { rows } = captureOf(other)
    const lengthOf = (from: number, to: number) =>
      encode(Array.from({ length: to - from }, (_, at) => capturedRow(rows, from + at))).length
    for (let offset = 0; offset < rows.names.length; ) {
      const asked = { type: 'replica.snapshotAsked', slot: 1, offset, capture: other.state.capture?.id }
      const { count, of } = chunkFrom(other, asked) as { count: number; of?: number }
      expect([count, of]).toEqual([
        count,
        lengthOf(offset, offset + count) > chunkBytes ? expect.any(Number) : undefined,
      ])
      if (offset + count < rows.names.length)
        expect(lengthOf(offset, offset + count + 1)).toBeGreaterThan(chunkBytes)
      offset += count
    }
  }
})

function captureOf(from: Replica): Capture {
  chunkFrom(from, { type: 'replica.snapshotAsked', slot: 1, offset: 0 })
  if (from.state.capture === undefined) throw new Error('no capture')
  return from.state.capture
}

test('[RP3] a crash in the middle leaves the old state and no rows of the new one', () => {
  const replica = list({ flushSlots: 1 })
  decided(replica, 1, [slot('x')])
  pull(replica, server(), chunks => chunks === 2)
  expect(replica.rows.keys().some(key => key.startsWith('seg2/'))).toBe(true)
  replica.restart()
  expect(items(replica)).toEqual(['x'])
  expect(replica.rows.keys().filter(key => key.startsWith('seg') && !key.startsWith('seg0/'))).toEqual([])
})

test('[RP7] the state that a snapshot replaces is dropped first, and comes back after a crash', () => {
  const replica = list({ flushSlots: 1 })
  decided(replica, 1, [slot('x')])
  pull(replica, server(), chunks => chunks === 1)
  expect([replica.state.host.applied, items(replica)]).toEqual([0, []])
  replica.restart()
  expect([replica.state.host.applied, items(replica)]).toEqual([1, ['x']])
  pull(replica, server())
  expect(items(replica)).toEqual(['a', 'b', 'c', 'd'])
  while (replica.out.armed.has('clean')) replica.timer('clean')
  expect(replica.rows.keys().some(key => key.startsWith('seg0/'))).toBe(false)
})

test('[RP7] if the snapshot never arrives, the log may start again from its first slot', () => {
  const replica = list({ flushSlots: 1 })
  decided(replica, 1, [slot('x')])
  pull(replica, server(), chunks => chunks === 1)
  decided(replica, 1, [slot('x'), slot('y')])
  expect(items(replica)).toEqual(['x', 'y'])
  replica.restart()
  expect([replica.state.host.applied, items(replica)]).toEqual([2, ['x', 'y']])
})

test('[RP3] a snapshot is the state of one slot, whatever its sender applies meanwhile', () => {
  const replica = list()
  const other = server()
  pull(replica, other, chunks => {
    if (chunks > 0) decided(other, other.state.host.applied + 1, [slot(`later${chunks}`)])
    return false
  })
  expect(items(replica)).toEqual(['a', 'b', 'c', 'd'])
  expect(replica.state.host.applied).toBe(2)
})

test('[RP3] if the sender has forgotten the capture, the snapshot starts again', () => {
  const replica = list()
  const other = server()
  pull(replica, other, chunks => chunks === 2)
  other.restart()
  decided(other, 1, [slot('a', 'b'), slot('c', 'd'), slot('e')])
  const asked = sent(replica.timer('snapshot'), 'replica.snapshotAsked')[0]?.message ?? {}
  expect(asked).toMatchObject({ capture: expect.any(String) })
  let chunk = sent(tell(other, asked, replica.self), 'replica.snapshotChunk')[0]?.message
  while (chunk !== undefined) {
    const next = sent(tell(replica, chunk, other.self), 'replica.snapshotAsked')[0]?.message
    chunk = next && sent(tell(other, next, replica.self), 'replica.snapshotChunk')[0]?.message
  }
  expect(items(replica)).toEqual(['a', 'b', 'c', 'd', 'e'])
  expect(replica.state.host.applied).toBe(3)
})

test('[RP3] a snapshot that the log has overtaken is discarded', () => {
  const replica = list()
  pull(replica, server(), chunks => {
    if (chunks === 1) decided(replica, 1, [slot('a', 'b'), slot('c', 'd'), slot('e')])
    return false
  })
  expect(items(replica)).toEqual(['a', 'b', 'c', 'd', 'e'])
  expect(replica.rows.keys()).toEqual([])
})

test('[RP3] a chunk that arrives twice counts once', () => {
  const replica = list()
  const other = server()
  let asked = sent(
    tell(replica, { type: 'log.needSnapshot', node: 'n2', slot: 2 }),
    'replica.snapshotAsked',
  )[0]
  let chunks = 0
  for (; asked !== undefined; chunks++) {
    const chunk = chunkFrom(other, asked.message)
    asked = sent(tell(replica, chunk, other.self), 'replica.snapshotAsked')[0]
    expect(tell(replica, chunk, other.self).writes).toEqual([])
  }
  expect(chunks).toBeGreaterThan(2)
  expect(items(replica)).toEqual(['a', 'b', 'c', 'd'])
})

test('[RP3] a chunk from a member that was not asked is ignored', () => {
  const replica = list()
  tell(replica, { type: 'log.needSnapshot', node: 'n2', slot: 2 })
  const chunk = chunkFrom(server(), { type: 'replica.snapshotAsked', slot: 2, offset: 0 })
  expect(tell(replica, chunk, at('n3', 'learner'))).toMatchObject({ writes: [], sent: [] })
  expect(tell(replica, chunk, at('n2', 'learner')).writes).not.toEqual([])
})

test('[RP3] a snapshot of a slot below the needed one is ignored', () => {
  const replica = list()
  tell(replica, { type: 'log.needSnapshot', node: 'n2', slot: 3 })
  const other = server()
  const chunk = chunkFrom(other, { type: 'replica.snapshotAsked', slot: 2, offset: 0 })
  expect(tell(replica, chunk, other.self)).toMatchObject({ writes: [], sent: [] })
  expect(replica.state.incoming).toMatchObject({ capture: undefined, offset: 0 })
})

test('[RP3, RM6] a leader side does not outlive the state that it was started on', () => {
  const { leader } = listMachine as StateMachine
  if (leader === undefined) throw new Error('the list has a leader side')
  const timed: StateMachine = {
    ...listMachine,
    leader: {
      ...leader,
      receive(state, seat, event, out) {
        out.setTimer('asked', 1_000)
        leader.receive(state, seat, event, out)
      },
    },
  }
  const replica = list({}, timed)
  tell(replica, { type: 'log.lead', term: '1.n1', slot: 1 }, proposer)
  decided(replica, 1, [slot('a', 'b')])
  const before = replica.state.side?.id
  const client = at('n3', 'learner')
  tell(replica, { type: 'read', id: 'r', client }, client)
  expect(replica.out.armed.has('leader/asked')).toBe(true)
  const refused: unknown[] = []
  pull(replica, server(), undefined, effects => refused.push(...sent(effects, 'notLeader')))
  expect(refused).toMatchObject([{ to: client, message: { id: 'r' } }])
  expect(replica.out.armed.has('leader/asked')).toBe(false)
  expect(replica.state.side?.id).toEqual(expect.any(Number))
  expect(replica.state.side?.id).not.toBe(before)
})

test('[PX13] a snapshot with a slot of our own ballot starts the leader side', () => {
  const replica = list()
  tell(replica, { type: 'log.lead', term: '1.n1', slot: 2 }, at('n1', 'proposer'))
  expect(replica.state.side).toBeUndefined()
  pull(replica, server())
  expect(replica.state.host.applied).toBe(2)
  expect(replica.state.side).toBeDefined()
})

test('[RP3] the replaced state is erased, slice by slice', () => {
  const replica = list({ flushSlots: 1 })
  decided(replica, 1, [slot('x')])
  pull(replica, server())
  while (replica.out.armed.has('clean')) replica.timer('clean')
  expect(replica.rows.keys().filter(key => key.startsWith('seg0/'))).toEqual([])
  expect(items(replica)).toEqual(['a', 'b', 'c', 'd'])
})

test('[RP3] a member that lags as well does not answer, and another one is asked', () => {
  const replica = list()
  tell(replica, { type: 'log.needSnapshot', node: 'n2', slot: 9 })
  const behind = server()
  expect(tell(behind, { type: 'replica.snapshotAsked', slot: 9, offset: 0 }, replica.self).sent).toEqual([])
  const targets = [1, 2, 3, 4].flatMap(() =>
    sent(replica.timer('snapshot'), 'replica.snapshotAsked').map(({ to }) => to),
  )
  expect(targets).toEqual([
    at('n2', 'learner'),
    at('n2', 'learner'),
    at('n2', 'learner'),
    at('n3', 'learner'),
  ])
})

test('[RP3] the more of a snapshot has arrived, the longer its sender may be silent', () => {
  const other = aReplica(
    listMachine,
    {},
    { self: at('n2', 'learner'), config: groupOf(3) },
  ) as unknown as Replica
  const long = Array.from({ length: 50 }, (_, number) => `${number}`.padEnd(500_000))
  decided(other, 1, [slot('a'), slot(...long)])
  const replica = list()
  pull(replica, other, () => (replica.state.incoming?.segments.bytes ?? 0) > 16 << 20)
  const asked = () => sent(replica.timer('snapshot'), 'replica.snapshotAsked')[0]?.to
  expect(Array.from({ length: 6 }, asked)).toEqual([...Array(5).fill(other.self), at('n3', 'learner')])
})

test('[RP7] the replaced state comes back if nobody sends the rest of the snapshot', () => {
  const replica = list({ flushSlots: 1 })
  decided(replica, 1, [slot('x')])
  pull(replica, server(), chunks => chunks === 1)
  expect(items(replica)).toEqual([])
  const silence = () => {
    for (let asked = 0; asked < 100; asked++) replica.timer('snapshot')
  }
  expect(silence).toThrow(Restart)
  replica.restart()
  expect(items(replica)).toEqual(['x'])
  tell(replica, { type: 'log.needSnapshot', node: 'n2', slot: 2 })
  silence()
  expect(items(replica)).toEqual(['x'])
})
