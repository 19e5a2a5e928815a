/** A snapshot travels in chunks and is staged; then a single row switches to it (RP3). */
import { encode, Restart } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import { at, groupOf, sent } from '../replicated/group.fixture.ts'
import type { StateMachine } from '../replicated/state-machine.ts'
import { listMachine } from './list-machine.fixture.ts'
import { aMap, entries, run } from './map-machine.fixture.ts'
import {
  aReplica,
  decidedSettled as decided,
  items,
  list,
  own,
  proposer,
  type Replica,
  settle,
  slot,
  tellSettled as tell,
  workTimers,
} from './replica.fixture.ts'
import type { Capture } from './snapshot-serving.ts'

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
    save: 'file',
    value: expect.objectContaining({ applied: 2 }),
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
    const capture = captureOf(other)
    const rows = [...capture.rows.rows()]
    const lengthOf = (from: number, to: number) => encode(rows.slice(from, to)).length
    for (let offset = 0; offset < rows.length; ) {
      const asked = { type: 'replica.snapshotAsked', slot: 1, offset, capture: capture.id }
      const { count, of } = chunkFrom(other, asked) as { count: number; of?: number }
      expect([count, of]).toEqual([
        count,
        lengthOf(offset, offset + count) > chunkBytes ? expect.any(Number) : undefined,
      ])
      if (offset + count < rows.length)
        expect(lengthOf(offset, offset + count + 1)).toBeGreaterThan(chunkBytes)
      offset += count
    }
  }
})

function captureOf(from: Replica): Capture {
  chunkFrom(from, { type: 'replica.snapshotAsked', slot: 1, offset: 0 })
  if (from.state.captures[0] === undefined) throw new Error('no capture')
  return from.state.captures[0]
}

test('[RP3] a crash in the middle leaves the old state and no rows of the new one', () => {
  const replica = list({ flushSlots: 1 })
  decided(replica, 1, [slot('x')])
  pull(replica, server(), chunks => chunks === 2)
  expect(replica.rows.files.names()).toEqual(['1', '2'])
  replica.restart()
  expect(items(replica)).toEqual(['x'])
  expect(replica.rows.files.names()).toEqual(['1'])
})

test('[RP7] if the snapshot never arrives, the log continues the old state', () => {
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
  expect(replica.rows.files.names()).toEqual([])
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
    expect(tell(replica, chunk, other.self).state).toBeUndefined()
  }
  expect(chunks).toBeGreaterThan(2)
  expect(items(replica)).toEqual(['a', 'b', 'c', 'd'])
})

test('[RP3] a chunk from a member that was not asked is ignored', () => {
  const replica = list()
  tell(replica, { type: 'log.needSnapshot', node: 'n2', slot: 2 })
  const chunk = chunkFrom(server(), { type: 'replica.snapshotAsked', slot: 2, offset: 0 })
  expect(tell(replica, chunk, at('n3', 'learner'))).toMatchObject({ writes: [], sent: [] })
  expect(tell(replica, chunk, at('n2', 'learner')).state).toHaveLength(1)
})

test('[RP3] a snapshot of a slot below the needed one is ignored', () => {
  const replica = list()
  tell(replica, { type: 'log.needSnapshot', node: 'n2', slot: 3 })
  const other = server()
  const chunk = chunkFrom(other, { type: 'replica.snapshotAsked', slot: 2, offset: 0 })
  expect(tell(replica, chunk, other.self)).toMatchObject({ writes: [], sent: [] })
  expect(replica.state.incoming).toMatchObject({ staging: undefined, offset: 0 })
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

test('[RP3] the replaced state is removed', () => {
  const replica = list({ flushSlots: 1 })
  decided(replica, 1, [slot('x')])
  pull(replica, server())
  expect(replica.rows.files.names()).toEqual(['2'])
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
  pull(replica, other, () => (replica.state.incoming?.staging?.bytes ?? 0) > 16 << 20)
  const asked = () => sent(replica.timer('snapshot'), 'replica.snapshotAsked')[0]?.to
  expect(Array.from({ length: 6 }, asked)).toEqual([...Array(5).fill(other.self), at('n3', 'learner')])
})

test('[RP7] the replica restarts if nobody sends the rest of the snapshot', () => {
  const replica = list({ flushSlots: 1 })
  decided(replica, 1, [slot('x')])
  pull(replica, server(), chunks => chunks === 1)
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

const rowChunk = (offset: number, total: number) =>
  ({
    ...{ type: 'replica.snapshotChunk', capture: 'c', slot: 5, index: 5, timeMs: 5, digest: 5 },
    ...{ offset, total, count: 1, entries: encode([['t/', `${total - offset}`, offset]]) },
  }) as never

test('[RP3] a slow disk delays the next request without a timeout, and rows may arrive unsorted', () => {
  const replica = aMap({ stagingCommitBytes: 10 })
  tell(replica, { type: 'log.needSnapshot', node: 'n2', slot: 2 })
  const asked = [0, 1, 2, 3].map(
    offset => replica.message(at('n2', 'learner'), rowChunk(offset, 5)).sent.length,
  )
  expect(asked).toEqual([1, 1, 1, 0])
  expect(replica.timer('snapshot').sent).toEqual([])
  expect(settle(replica).sent).toMatchObject([{ message: { offset: 4 } }])
  tell(replica, rowChunk(4, 5), at('n2', 'learner'))
  expect(entries(replica).map(([, value]) => value)).toEqual([4, 3, 2, 1, 0])
  expect(replica.state.host.store.size).toBe(5)
})

test('[RP3] a snapshot replaces a state whose checkpoint is running', () => {
  const replica = aMap({ flushSlice: 1 })
  tell(replica, { type: 'log.needSnapshot', node: 'n2', slot: 2 })
  replica.message(at('n2', 'learner'), rowChunk(0, 1))
  const staged = workTimers(replica)
  run(replica, { key: 't/a', value: 1 }, { key: 't/b', value: 1 })
  for (const name of staged) replica.timer(name)
  expect(sent(settle(replica), 'flushed')).toEqual([])
  replica.restart()
  expect([replica.state.flushed, entries(replica)]).toEqual([5, [['t/1', 0]]])
})

test('[RP6] a capture is released soon after its last reader has finished, or when its readers are silent', () => {
  const other = server()
  const abandoned = captureOf(other).rows
  other.timer('tick')
  expect(abandoned.isClosed).toBe(false)
  other.advance(30_000)
  other.timer('tick')
  expect(abandoned.isClosed).toBe(true)
  const finished = captureOf(other).rows
  pull(list(), other)
  other.timer('tick')
  expect(finished.isClosed).toBe(true)
})

test('[RP6] a reader starts again if the host has closed the capture', () => {
  const other = aMap({ chunkBytes: 10 })
  settle(other, run(other, { key: 't/a', value: 1 }, { key: 't/b', value: 1 }))
  const asked = { type: 'replica.snapshotAsked', slot: 1, offset: 1, capture: captureOf(other).id }
  expect(chunkFrom(other, asked)).toMatchObject({ offset: 1 })
  other.rows.files.closeSnapshots()
  expect(chunkFrom(other, asked)).toMatchObject({ offset: 0 })
})
