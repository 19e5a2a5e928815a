import { address, nodeId, StorageError } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import { Network } from '../paxos/network.fixture.ts'
import { at, groupOf, sent } from '../replicated/group.fixture.ts'
import { listMachine } from './list-machine.fixture.ts'
import { statusOf } from './queries.ts'
import { aReplica, decidedSettled, items, type Replica, slot, tell } from './replica.fixture.ts'

const log = [slot('a'), slot('b'), slot('c')]

function checkpointed(members = 3) {
  const config = groupOf(members, { flushSlots: 1 })
  const replica = aReplica(listMachine, {}, { config }) as unknown as Replica
  decidedSettled(replica, 1, log)
  return replica
}

function corrupted(members = 3) {
  const replica = checkpointed(members)
  replica.rows.files.corrupt('1')
  replica.restart()
  return replica
}

test.each([
  ['missing', { name: '7' }],
  ['of another replica', { id: 'other' }],
  ['older than the pointer', { applied: 4 }],
])('[RP23] a file that is %s is not used, and nothing is deleted', (_, change) => {
  const replica = checkpointed()
  replica.out.save('file', { ...(replica.rows.get('file') as object), ...change })
  expect(replica.restart().notes).toMatchObject([{ name: 'state file corrupt' }])
  expect([items(replica), replica.rows.files.names()]).toEqual([[], ['1']])
})

test('[RP26] the log rebuilds the state; the corrupt file stays until its slot is durable again', () => {
  const replica = corrupted()
  expect(sent(decidedSettled(replica, 1, log.slice(0, 2)), 'flushed')).toEqual([])
  expect(sent(replica.restart(), 'replay')).toMatchObject([{ message: { from: 1, flushed: 0 } }])
  expect(replica.rows.files.names()).toEqual(['1'])
  expect(decidedSettled(replica, 1, log).notes).toMatchObject([{ name: 'state rebuilt' }])
  expect(replica.rows.files.names()).toEqual(['3'])
  replica.restart()
  expect(items(replica)).toEqual(['a', 'b', 'c'])
})

test('[RP26] a snapshot must reach the lost slot, and a sole member fails with a remedy', () => {
  const truncated = { type: 'log.needSnapshot', node: 'n1', slot: 1 }
  expect(tell(corrupted(), truncated).sent).toMatchObject([{ to: 'n2/learner/g', message: { slot: 3 } }])
  const alone = corrupted(1)
  tell(alone, truncated)
  const message = expect.stringMatching(/state\/g\.1\.db.*restore a backup/)
  expect(() => alone.timer('rebuild')).toThrow(expect.objectContaining({ name: StorageError.name, message }))
  expect(alone.rows.files.names()).toEqual(['1'])
})

test('[RP27] a rebuilding replica reports that it recovers, and offers no empty state to a backup', () => {
  const replica = corrupted()
  tell(replica, { type: 'log.follow', term: '0', votes: true })
  expect(statusOf(replica.state)).toMatchObject({ votes: false, lag: 3 })
  expect(replica.request({ type: 'group.rows', slot: 0, offset: 0 } as never).replies).toMatchObject([
    { result: null },
  ])
})

test('[RP27] another member serves while the preferred leader rebuilds, and then returns the leadership', () => {
  const tuning = { flushSlots: 2, tailSlots: 1, chunkBytes: 12, handOverMs: 300 }
  const network = new Network({ members: 3, seed: 1, machine: listMachine, tuning })
  const state = (node: string) => network.state(node, 'learner')
  const run = (ms: number, done?: () => boolean) => network.runUntil(network.nowMs + ms, done)
  const client = address(nodeId('client'), 'client', 'c')
  const append = (node: string, id: string) => {
    network.send(at(node, 'learner'), { type: 'append', id, client } as never)
    run(100)
    expect(network.answers.at(-1)?.message).toMatchObject({ type: 'appended', id })
  }
  run(2_000)
  for (const id of 'abcdef') append('n1', id.repeat(2_000))
  network.faults = { loss: 0, duplicate: 0, delayMs: 10 }
  network.crash('n1')
  network.node('n1').rows.get('learner')?.files.corrupt('1')
  network.start('n1')
  run(3_000)
  for (let round = 0; round < 10; round++) append(state('n1').leader, `during ${round}`)
  expect(state('n1').rebuild).toBeDefined()
  run(30_000, () => state('n1').side !== undefined)
  append('n1', 'after')
  expect(network.answers.at(-1)?.message).toMatchObject({ at: 17 })
})

test.each(['paxos', 'vr'].flatMap(protocol => [1, 2, 3, 4].map(seed => ({ protocol, seed }))))(
  '[RP29] $protocol recovers a write that only the lost file had applied, seed $seed',
  ({ protocol, seed }) => {
    const tuning = { flushSlots: 1, tailSlots: 0 }
    const network = new Network({ members: 3, seed, protocol, machine: listMachine, tuning })
    const state = (node: string) => network.state(node, 'learner')
    const run = (ms: number, done?: () => boolean) => network.runUntil(network.nowMs + ms, done)
    const client = address(nodeId('client'), 'client', 'c')
    const append = (id: string) => network.send(at('n1', 'learner'), { type: 'append', id, client } as never)
    run(2_000)
    append('acknowledged')
    run(100, () => network.answers.length > 0)
    network.cuts.add('n1>n2').add('n1>n3')
    run(50)
    expect(state('n1').flushed).toBeGreaterThan(Math.max(state('n2').host.applied, state('n3').host.applied))
    network.crash('n1')
    network.node('n1').rows.get('learner')?.files.corrupt('1')
    network.start('n1')
    // Every majority includes n1, also during its first abstention.
    network.cuts.clear()
    network.cuts.add('n2>n3').add('n3>n2')
    run(16_000)
    network.cuts.clear()
    run(50_000)
    append('after')
    run(100)
    expect(network.answers.at(-1)?.message).toMatchObject({ type: 'appended', id: 'after', at: 2 })
  },
)
