import { expect, test } from 'vitest'
import { BlockReader, readBlocks } from '../recorder/format/reader.ts'
import type { Lost, Received, RecordingEntry, Sent } from '../recorder/format/records.ts'
import { echoes } from './echo.fixture.ts'
import { ledgerSimulation } from './ledger.fixture.ts'
import { Recording } from './recording.ts'

const startMs = Date.UTC(2026, 0, 1)

function recordedEchoes() {
  const recording = new Recording({})
  const { sim, ask } = echoes(1, { recording })
  const entries = () =>
    [...readBlocks(Buffer.concat(recording.blocks()))].flatMap(block => [...block.entries()])
  return { sim, ask, entries }
}

const isAsked = (entry: RecordingEntry): entry is Sent => entry.kind === 'sent' && entry.type === 'echo'
const losses = (entries: readonly RecordingEntry[]) =>
  entries.filter((entry): entry is Lost => entry.kind === 'lost' && entry.type === 'echo')

test('a commit takes its virtual time, and the messages that waited for it leave at its end', () => {
  const { sim, ask, entries } = recordedEchoes()
  ask('n1', 'n2', 'hello')
  sim.run(sim.now + 100)
  const all = entries()
  const reply = all.find(entry => entry.kind === 'sent' && entry.type === 'reply')
  const commit = all.findLast(entry => entry.kind === 'committed' && entry.node === 'n2')
  if (commit?.kind !== 'committed') throw new Error('the echo was not committed')
  expect(commit.tookMs).toBeGreaterThan(0.05)
  expect(reply?.atMs).toBeCloseTo(commit.atMs + commit.tookMs, 1)
  expect(commit.isBackground).toBe(true)
})

test('a request from outside is the cause of its work', () => {
  const { sim, ask, entries } = recordedEchoes()
  ask('n1', 'n2', 'hello')
  sim.run(sim.now + 100)
  const all = entries()
  const request = all.find(entry => entry.kind === 'request')
  const sent = all.find(isAsked)
  expect(request).toMatchObject({ node: 'n1', route: 'echo echo', outcome: 'ok' })
  expect(sent).toMatchObject({ node: 'n1', event: request?.kind === 'request' ? request.event : 0 })
  expect(all.find(entry => entry.kind === 'handled' && entry.type === 'echo')).toMatchObject({
    node: 'n2',
    cause: sent?.position,
  })
})

test('the times are true, whatever the clock of the node shows', () => {
  const { sim, ask, entries } = recordedEchoes()
  sim.setClock('n2', 3_600_000)
  sim.crash('n2')
  sim.restart('n2')
  sim.run(() => sim.status('n2') === 'running')
  const beganMs = sim.now
  ask('n2', 'n2', 'hello')
  sim.run(sim.now + 100)
  const request = entries().find(entry => entry.kind === 'request')
  expect((request?.atMs ?? 0) - startMs).toBeCloseTo(beganMs, 2)
})

test('recording changes nothing, and a seed always gives the same file', () => {
  const run = (recording?: Recording) => {
    const { sim, done } = ledgerSimulation({ seed: 3, ...(recording === undefined ? {} : { recording }) })
    sim.nemesis()
    sim.run(2_000)
    sim.heal()
    sim.run(done)
    return { hash: sim.trace.hash, bytes: Buffer.concat(recording?.blocks() ?? []) }
  }
  const [once, again] = [run(new Recording({})), run(new Recording({}))]
  expect(once.bytes.equals(again.bytes)).toBe(true)
  expect(once.hash).toBe(run().hash)
})

test('the simulation notes lives and faults, as the launcher of a cluster does', () => {
  const { sim, entries } = recordedEchoes()
  sim.cut('n1', 'n2')
  sim.pause('n3', 10)
  sim.run(sim.now + 20)
  sim.mend('n1', 'n2')
  sim.crash('n1')
  sim.restart('n1')
  sim.run(() => sim.status('n1') === 'running')
  const notes = entries().flatMap(entry =>
    entry.kind === 'note' && entry.node === '' ? [`${entry.actor} ${entry.name}`] : [],
  )
  expect(notes.slice(6)).toEqual([
    'fault fault',
    'n3 paused',
    'n3 resumed',
    'fault fault over',
    'n1 ended',
    'n1 starts',
    'n1 ready',
  ])
})

test('copies of a message arrive with its position', () => {
  const { sim, ask, entries } = recordedEchoes()
  sim.network.weather = { ...sim.network.weather, duplicate: 1 }
  ask('n1', 'n2', 'hello')
  sim.run(sim.now + 100)
  const position = entries().find(isAsked)?.position
  const arrivals = entries().filter(
    (entry): entry is Received => entry.kind === 'received' && entry.first === position,
  )
  expect(arrivals).toMatchObject([{ node: 'n2', peer: 'n1', count: 1 }, { node: 'n2' }])
})

test.each([
  ['weather', sim => (sim.network.weather = { ...sim.network.weather, loss: 1 })],
  ['cut', sim => sim.cut('n1', 'n2')],
  ['the node is down', sim => sim.crash('n2')],
  [
    'fault',
    ({ faults }) =>
      faults.add({
        id: 'f',
        action: 'drop',
        probability: 1,
        delayMs: 0,
        jitterMs: 0,
        seed: 1,
        messageType: 'echo',
      }),
  ],
] satisfies [string, (sim: ReturnType<typeof recordedEchoes>['sim']) => unknown][])(
  'the receiver records why a message was lost: %s',
  (reason, harm) => {
    const { sim, ask, entries } = recordedEchoes()
    harm(sim)
    ask('n1', 'n2', 'hello')
    sim.run(sim.now + 50)
    const cause = entries().find(isAsked)?.position
    expect(losses(entries())).toMatchObject([{ node: 'n2', from: '', reason, cause }])
  },
)

test('messages that wait for a paused node are lost when it dies', () => {
  const { sim, ask, entries } = recordedEchoes()
  sim.pause('n2', 1_000)
  ask('n1', 'n2', 'hello')
  sim.run(sim.now + 50)
  expect(losses(entries())).toEqual([])
  sim.crash('n2')
  expect(losses(entries())).toMatchObject([{ node: 'n2', reason: 'the node is down' }])
})

test('beyond its size, a recording drops its oldest blocks', () => {
  const recording = new Recording({}, { maxBytes: 0 })
  const { sim, ask } = echoes(1, { recording })
  while (recording.dropped === 0) {
    ask('n1', 'n2', 'hello')
    sim.run(sim.now + 10)
  }
  const sequences = recording.blocks().map(block => new BlockReader(block).sequence)
  expect(sequences.toSorted()).toEqual([1, 1, 1, 2])
})
