/** A snapshot travels in chunks and is staged; then a single row switches to it (RP3). */
import { Budget, encode, nodeId, Restart, type SaveOptions, StateCorrupt } from '@synod/runtime/protocol'
import { expect, test, vi } from 'vitest'
import { at, groupOf, sent } from '../replicated/group.fixture.ts'
import type { StateMachine } from '../replicated/state-machine.ts'
import { indexOf } from '../replicated/store/index-reader.ts'
import type { IndexDefinition } from '../replicated/store/indexes.ts'
import { StoreReader } from '../replicated/store/store.ts'
import { listMachine } from './list-machine.fixture.ts'
import { aMap, entries, mapMachine, run } from './map-machine.fixture.ts'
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
import type { Capture } from './snapshots/captures.ts'

const tuning = { chunkBytes: 20 }

function server(node = 'n2') {
  const other = aReplica(
    listMachine,
    {},
    { self: at(node, 'learner'), config: groupOf(3, tuning) },
  ) as unknown as Replica
  decided(other, 1, [slot('a', 'b'), slot('c', 'd')])
  return other
}

/** The chunk that n1 gets for this request. */
function chunkFrom(from: Replica, asked: Record<string, unknown>): Record<string, unknown> {
  return (
    sent(tell(from, { window: 80, ...asked }, at('n1', 'learner')), 'replica.snapshotChunk')[0]?.message ?? {}
  )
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
    if (asked[0]?.message.done) {
      chunkFrom(from, asked[0].message)
      return effects
    }
  }
  return undefined
}

test('[RP73] the pointer row of a snapshot holds back messages, unlike that of a checkpoint', () => {
  const replica = list({ flushSlots: 1 })
  const save = vi.spyOn(replica.out, 'save')
  const closesGate = (): boolean[] =>
    save.mock.calls.flatMap(([key, , options]: unknown[]) =>
      key === 'file' ? [(options as SaveOptions | undefined)?.closesGate !== false] : [],
    )
  pull(replica, server())
  expect(closesGate()).toEqual([true])
  decided(replica, 3, [slot('e')])
  expect(closesGate()).toEqual([true, false])
})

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
  settle(other, other.timer('tick'))
  const asked = sent(replica.timer('snapshot'), 'replica.snapshotAsked')[0]?.message ?? {}
  expect(asked).toMatchObject({ capture: expect.any(String) })
  let chunk = sent(tell(other, asked, replica.self), 'replica.snapshotChunk')[0]?.message
  while (chunk !== undefined) {
    const next = sent(tell(replica, chunk, other.self), 'replica.snapshotAsked').at(-1)?.message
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
  for (; asked !== undefined && !asked.message.done; chunks++) {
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
  expect(replica.state.incoming).toMatchObject({ staging: undefined })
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
    at('n3', 'learner'),
    at('n2', 'learner'),
    at('n3', 'learner'),
  ])
})

test('[RP31] requests back off, and the longer a transfer has run, the longer its sender may be silent', () => {
  const timeoutsUntilSwitch = (chunkMs: number): unknown[] => {
    const replica = list()
    pull(replica, server(), chunks => {
      replica.advance(chunkMs)
      return chunks === 2
    })
    const timeouts: unknown[] = []
    for (; replica.state.incoming?.node === 'n2'; replica.timer('snapshot'))
      timeouts.push(replica.out.armed.get('snapshot'))
    return timeouts
  }
  expect(timeoutsUntilSwitch(1)).toEqual([400, 600, 900])
  expect(timeoutsUntilSwitch(5_000)).toEqual([400, 600, 900, 1_350, 2_025, 3_038, 3_200])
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

/** All chunks of the snapshot of a map with five rows. */
function fiveRows(): { readonly other: Replica; readonly chunks: Record<string, unknown>[] } {
  const other = aMap(tuning)
  for (const value of [0, 1, 2, 3, 4]) settle(other, run(other, { key: `t/${value}`, value }))
  const { id: capture } = captureOf(other)
  const chunks: Record<string, unknown>[] = []
  for (let offset = 0, total = 1; offset < total; ) {
    const chunk = chunkFrom(other, { type: 'replica.snapshotAsked', slot: 1, capture, offset, resend: true })
    chunks.push(chunk)
    offset += chunk.count as number
    total = chunk.total as number
  }
  return { other, chunks }
}

test('[RP3] a slow disk delays the next request without a timeout, and chunks may arrive in any order', () => {
  const { other, chunks } = fiveRows()
  const replica = aMap({ stagingCommitBytes: 10 })
  tell(replica, { type: 'log.needSnapshot', node: 'n2', slot: 2 })
  const asked = chunks
    .slice(0, 4)
    .map(chunk => replica.message(at('n2', 'learner'), chunk as never).sent.length)
  expect(asked).toEqual([1, 1, 1, 0])
  expect(replica.timer('snapshot').sent).toEqual([])
  expect(settle(replica).sent).toMatchObject([{ message: { offset: chunks[4]?.offset } }])
  for (const chunk of [chunks[5], chunks[4], ...chunks.slice(6)])
    tell(replica, chunk ?? {}, at('n2', 'learner'))
  expect([entries(replica), replica.state.host.store.size]).toEqual([entries(other), 5])
})

test('[RP32] a replica that has applied nothing gives a backup an empty list of rows', () => {
  const resultFor = (slot: number): unknown =>
    aMap({}).request({ type: 'group.rows', slot, offset: 0 } as never).replies[0]?.result
  expect(resultFor(0)).toMatchObject({ slot: 0, total: 0, count: 0, entries: encode([]) })
  expect(resultFor(1)).toBeNull()
})

test('[RP3] a snapshot replaces a state whose checkpoint is running', () => {
  const replica = aMap({ flushSlice: 1 })
  tell(replica, { type: 'log.needSnapshot', node: 'n2', slot: 2 })
  const { other, chunks } = fiveRows()
  const last = chunks.pop()
  for (const chunk of chunks) tell(replica, chunk, at('n2', 'learner'))
  replica.message(at('n2', 'learner'), last as never)
  for (const name of workTimers(replica)) replica.timer(name)
  const staged = workTimers(replica)
  run(replica, { key: 't/a', value: 1 }, { key: 't/b', value: 1 })
  for (const name of staged) replica.timer(name)
  expect(sent(settle(replica), 'flushed')).toEqual([])
  replica.restart()
  expect([replica.state.flushed, entries(replica)]).toEqual([5, entries(other)])
})

test('[RP6] a capture is released soon after its last reader has finished, or when its readers are silent', () => {
  const other = server()
  const abandoned = captureOf(other).source.pin
  other.timer('tick')
  expect(abandoned.isClosed).toBe(false)
  other.advance(30_000)
  other.timer('tick')
  expect(abandoned.isClosed).toBe(true)
  const finished = captureOf(other).source.pin
  pull(list(), other)
  other.advance(2_000)
  other.timer('tick')
  expect([finished.isClosed, other.state.captures]).toEqual([true, []])
})

test('[RP6] a reader starts again if the host has closed the capture', () => {
  const other = aMap({ chunkBytes: 10 })
  settle(other, run(other, { key: 't/a', value: 1 }, { key: 't/b', value: 1 }))
  const asked = {
    type: 'replica.snapshotAsked',
    slot: 1,
    offset: 1,
    capture: captureOf(other).id,
    resend: true,
  }
  expect(chunkFrom(other, asked)).toMatchObject({ offset: 1 })
  other.rows.files.closeSnapshots()
  expect(chunkFrom(other, asked)).toMatchObject({ offset: 0 })
})

test.each([
  ['the same', true],
  ['another', false],
])('[RP32] a receiver with %s definition of an index can use it at once: %s', (fingerprint, isReady) => {
  const indexed = (fingerprint: string, node: string): Replica => {
    const all = [{ name: 'i', table: 't', fingerprint, pure: true, position: (name: string) => name }]
    const machine = { ...mapMachine, indexes: () => all } as StateMachine
    return aReplica(machine, {}, { self: at(node, 'learner') }) as unknown as Replica
  }
  const [replica, other] = [indexed(fingerprint, 'n1'), indexed('the same', 'n2')]
  run(other, ...Array.from({ length: 1_100 }, (_, value) => ({ key: `t/${value}`, value })))
  run(other, { key: 't/0' })
  // Test actors draw the same numbers.
  replica.out.random()
  pull(replica, other)
  expect(indexOf(new StoreReader(replica.state.host.store), 'i')?.isReady).toBe(isReady)
  expect(replica.state.file?.id).not.toBe(other.state.file?.id)
  replica.restart()
  expect(entries(replica)).toHaveLength(1_099)
})

test('[RP32] a snapshot has an index that was finished after the last checkpoint', () => {
  const all: IndexDefinition[] = []
  const machine = { ...mapMachine, indexes: () => [...all] } as StateMachine
  const other = aReplica(machine, {}, { self: at('n2', 'learner') }) as unknown as Replica
  run(other, ...Array.from({ length: 1_100 }, (_, value) => ({ key: `t/${value}`, value })))
  run(other, { key: 't/0' })
  while (other.state.flushed < 2) settle(other, other.timer('tick'))
  all.push({ name: 'i', table: 't', fingerprint: '1', pure: true, position: name => name })
  other.restart()
  while (other.out.armed.has('backfill')) settle(other, other.timer('backfill'))
  const replica = aReplica(machine) as unknown as Replica
  pull(replica, other)
  expect(indexOf(new StoreReader(replica.state.host.store), 'i')?.isReady).toBe(true)
  expect(entries(replica)).toHaveLength(1_099)
})

test('[RP32] a block that is damaged in transit is never installed', () => {
  const [replica, other] = [aMap({}), aMap({})]
  run(other, { key: 't/a', value: 'abc' })
  const [asked] = tell(replica, { type: 'log.needSnapshot', node: 'n2', slot: 1 }).sent
  const chunk = chunkFrom(other, asked?.message as never)
  const damaged = Buffer.from(chunk.entries as Uint8Array)
  damaged.write('abd', damaged.indexOf('abc'))
  expect(() => tell(replica, { ...chunk, entries: damaged }, at('n2', 'learner'))).toThrow(StateCorrupt)
  replica.restart()
  expect([entries(replica), replica.rows.files.names(), replica.rows.keys()]).toEqual([[], [], []])
})

test.each([{ type: 'group.audit' }, { type: 'group.rows', slot: 0, offset: 0 }])(
  '[RP33] $type does not complete with a stale row',
  query => {
    const replica = aMap({})
    settle(replica, run(replica, { key: 't/a', value: 1 }))
    replica.rows.files.dropWrites('1', 'dt/a')
    settle(replica, run(replica, { key: 't/a', value: 2 }))
    expect(() => settle(replica, replica.request(query as never))).toThrow(StateCorrupt)
  },
)

/** Delivers the receiver's next request, and all that follows from it. */
function retry(replica: Replica, ...others: Replica[]): void {
  let [asked] = sent(replica.timer('snapshot'), 'replica.snapshotAsked')
  const other = others.find(({ self }) => self === asked?.to) as Replica
  while (asked !== undefined) {
    const chunk = chunkFrom(other, asked.message)
    asked = chunk.type ? sent(tell(replica, chunk, other.self), 'replica.snapshotAsked')[0] : undefined
  }
}

test.each([0, 2])(
  '[RP35] a transfer without disk space pauses after %i chunks, and continues later',
  limit => {
    const [replica, other] = [list(), server()]
    let freeBytes = 1_000_000
    replica.rows.files.activities = new Budget({ diskBytes: () => freeBytes }).of('g')
    pull(replica, other, chunks => {
      if (chunks === limit) freeBytes = 0
      return false
    })
    expect([items(replica), other.state.captures[0]?.receivers.size]).toEqual([[], Math.sign(limit)])
    freeBytes = 1_000_000
    retry(replica, other)
    expect(items(replica)).toEqual(['a', 'b', 'c', 'd'])
  },
)

test('[RP35] a transfer that stays paused frees its staging file', () => {
  const replica = list()
  pull(replica, server(), chunks => {
    if (chunks === 1) replica.rows.files.activities = new Budget({ diskBytes: () => 0 }).of('g')
    return false
  })
  replica.timer('snapshot')
  expect(replica.rows.files.names()).toEqual(['1'])
  replica.advance(300_000)
  replica.timer('snapshot')
  expect([replica.rows.files.names(), replica.state.incoming?.slot]).toEqual([[], 2])
})

test.each(['outdated', 'corrupt'])(
  '[RP36] the %s file yields its space once a majority offers newer ones',
  kind => {
    const replica = list({ flushSlots: 1 })
    const others = [server('n2'), server('n3')]
    decided(replica, 1, [slot('x'.repeat(2_000))])
    const { files } = replica.rows
    if (kind === 'corrupt') files.corrupt('1')
    replica.restart()
    files.activities = new Budget({ diskBytes: () => (files.names().includes('1') ? 1 : 2_000) }).of('g')
    tell(replica, { type: 'log.needSnapshot', node: 'n2', slot: 2 })
    retry(replica, ...others)
    expect(files.names()).toEqual(['1'])
    retry(replica, ...others)
    expect([files.names(), replica.state.rebuild?.slot]).toEqual([[], 1])
    retry(replica, ...others)
    replica.restart()
    expect([items(replica), replica.state.rebuild]).toEqual([['a', 'b', 'c', 'd'], undefined])
  },
)

test.each(['is unreachable', 'no longer responds'])(
  '[RP36] the offer of a member that %s does not count',
  fault => {
    const replica = list({ flushSlots: 1 })
    const others = [server('n2'), server('n3')]
    decided(replica, 1, [slot('x'.repeat(2_000))])
    const { files } = replica.rows
    files.activities = new Budget({ diskBytes: () => 1 }).of('g')
    tell(replica, { type: 'log.needSnapshot', node: 'n2', slot: 2 })
    retry(replica, ...others)
    if (fault === 'is unreachable') replica.state.away.add(nodeId('n2'))
    else for (const _ of others) replica.timer('snapshot')
    retry(replica, ...others)
    expect([replica.state.incoming?.node, files.names()]).toEqual(['n3', ['1']])
  },
)

test.each(['n3', 'n5'])('[RP31] %s, which keeps announcing a reconfiguration, is asked in turn', node => {
  const replica = list()
  const group = { ...groupOf(3).group, succession: 1 }
  const told = {
    type: 'replica.succeeds',
    group,
    after: { slot: 2, term: '0' },
    isOnDisk: true,
    isOver: true,
  }
  tell(replica, told, at('n2', 'learner'))
  const targets = [1, 2, 3, 4, 5].map(() => {
    tell(replica, told, at(node, 'learner'))
    return sent(replica.timer('snapshot'), 'replica.snapshotAsked')[0]?.to
  })
  expect(new Set(targets)).toEqual(new Set(['n2', 'n3', node].map(one => at(one, 'learner'))))
})

test('[RP13] a member whose snapshot was overtaken by a reconfiguration requests another', () => {
  const replica = list()
  const group = { ...groupOf(3).group, members: ['n1'], former: ['n2', 'n3'], succession: 2 }
  const announcement = { type: 'replica.succeeds', group, after: { slot: 5, term: '0' }, isOnDisk: true }
  const announce = () => sent(tell(replica, announcement, at('n2', 'learner')), 'replica.snapshotAsked')
  pull(replica, server(), chunks => {
    if (chunks === 1) expect(announce()).toEqual([])
    return false
  })
  expect(replica.state).toMatchObject({ host: { applied: 2 }, succession: { after: { slot: 5 } } })
  expect(announce()).toMatchObject([{ to: 'n2/learner/g', message: { slot: 5 } }])
  expect(announce()).toEqual([])
})

test('[RP7] a member returns to its former log if nobody sends the announced state', () => {
  const replica = list({ flushSlots: 1 })
  decided(replica, 1, [slot('a')])
  const group = { ...groupOf(3).group, succession: 2 }
  const announcement = { type: 'replica.succeeds', group, after: { slot: 2, term: '0' }, isOnDisk: true }
  tell(replica, announcement, at('n2', 'learner'))
  for (let timeouts = 0; timeouts < 11; timeouts++) replica.timer('snapshot')
  expect(() => replica.timer('snapshot')).toThrow(Restart)
  replica.restart()
  decided(replica, 2, [slot('b')])
  expect(items(replica)).toEqual(['a', 'b'])
})

test('[RP31] the requests end once the log has supplied the slot', () => {
  const replica = list({ flushSlots: 1 })
  tell(replica, { type: 'log.needSnapshot', node: 'n2', slot: 1 })
  decided(replica, 1, [slot('a')])
  expect(sent(replica.timer('snapshot'), 'replica.snapshotAsked')).toEqual([])
  expect(replica.state.incoming).toBeUndefined()
})
