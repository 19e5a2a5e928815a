import type { Handled, RecordingEntry, Requested } from '@synod/runtime/host'
import { expect, test } from 'vitest'
import { callsOf } from '../calls.ts'
import { assemble, Recording, rootsOf, spansOf, sumsOf, type Trace } from '../index.ts'
import { messagesOf } from '../messages.ts'
import { putsInOneSlot, Tape } from '../recording.fixture.ts'
import { criticalPathOf } from './critical-path.ts'
import { requestRecordsOf } from './request-records.ts'
import { SpanMaker } from './spans.ts'

function tracesOf(entries: ConstructorParameters<typeof Recording>[0]): readonly Trace[] {
  const recording = new Recording(entries)
  return rootsOf(recording).map(root => assemble(recording, root))
}

test('requests that share a slot have traces of their own', () => {
  const traces = tracesOf(putsInOneSlot(3).entries)
  expect(traces).toHaveLength(3)
  for (const [index, { spans }] of traces.entries()) {
    expect(spans.map(({ name }) => name)).toEqual([
      'transact session',
      'submit to kv.0',
      'coordinate',
      'replicate slot 7',
      'fsync on n1',
      'fsync on n2',
      'apply slot 7',
    ])
    expect(spans[0]?.attributes['synod.transaction']).toBe(`n1.s:${index + 1}`)
  }
})

test('a store gets the same names for each slot', () => {
  const recording = new Recording(putsInOneSlot(1).entries)
  const steps = rootsOf(recording).flatMap(root => spansOf(recording, root).spans)
  expect(steps.find(({ name }) => name === 'replicate slot')?.attributes).toMatchObject({
    'synod.slot': 7,
  })
})

test('a recording that is read in steps gives the same traces', async () => {
  const { entries } = putsInOneSlot(300)
  let pauses = 0
  const recording = await Recording.inSteps(entries, {}, async () => void pauses++)
  expect(pauses).toBeGreaterThan(0)
  expect(rootsOf(recording).map(root => assemble(recording, root))).toEqual(tracesOf(entries))
})

test('a caller that asks again with the same id begins another trace', () => {
  const tape = putsInOneSlot(1)
  const subject = { transaction: { session: 'n1.s', sequence: 1 }, call: { asker: 'n1', number: 2 } }
  const asked = tape.handled(2_000, 'n1/session/main', 'transact', { subject })
  tape.replied(asked, 2_000.1, subject)
  const [first, again] = tracesOf(tape.entries)
  expect(first?.spans).toHaveLength(7)
  expect(again?.spans.map(({ name }) => name)).toEqual(['transact session'])
})

test('a message that was lost on its way has the reason of its receiver', () => {
  const tape = putsInOneSlot(1)
  const submit = tape.entries.find(entry => entry.kind === 'handled' && entry.type === 'submit')
  if (submit?.kind !== 'handled') throw new Error('there is no submit')
  const { node, process, event, subject } = submit
  const way = { to: 'n2/learner/kv.1', type: 'prepare', from: submit.actor, subject }
  tape.entries.push({ kind: 'sent', node, process, atMs: 1_002, event, position: -99, ...way })
  tape.entries.push({
    kind: 'lost',
    node: 'n2',
    process: 'b',
    atMs: 1_003,
    cause: -99,
    reason: 'fault',
    ...way,
  })
  const [trace] = tracesOf(tape.entries)
  const lost = trace?.messages.filter(({ type }) => type === 'prepare')
  expect(lost).toMatchObject([{ sentMs: 1_002, lost: 'fault' }])
})

test('a call is answered although the recording of the node that answered is missing', () => {
  const tape = new Tape()
  const transaction = { session: 'n1.s', sequence: 1 }
  const call = { asker: 'n1', number: 1 }
  const subject = { transaction }
  const begin = tape.handled(1_000, 'n1/session/main', 'transact', { subject: { call } })
  const submit = tape.message(begin, 1_000.1, 1_001, 'n2/learner/kv.0', 'submit', { subject })
  const answer = tape.message(submit, 1_005, 1_006, 'n1/session/main', 'submitted', { subject })
  tape.replied(answer, 1_006.1, { call })
  const [trace] = tracesOf(tape.entries.filter(({ node }) => node !== 'n2'))
  const [, asked] = trace?.spans ?? []
  expect(asked).toMatchObject({ name: 'submit to kv.0', endMs: 1_006 })
  expect(asked?.error).toBeUndefined()
})

test('an answer that may have come after the end of the recording is no error', () => {
  const tape = putsInOneSlot(1)
  const submit = tape.entries.find(entry => entry.kind === 'handled' && entry.type === 'submit')
  if (submit?.kind !== 'handled') throw new Error('there is no submit')
  const { subject } = submit
  const errorOfFinish = () => {
    const [trace] = tracesOf(tape.entries)
    return trace?.spans.filter(({ name }) => name.startsWith('finish kv.1')).map(({ error }) => error)
  }
  tape.message(submit, 1_020, 1_021, 'n2/learner/kv.1', 'finish', { subject })
  expect(errorOfFinish()).toEqual([undefined])
  tape.message(submit, 1_120, 1_121, 'n2/learner/kv.1', 'finish', { subject })
  expect(errorOfFinish()).toEqual(['no response', undefined])
})

test.each(['wrongEpoch', 'notLeader', 'overloaded'])(
  'a request that was refused with %s waits for its group, and not for a lock',
  refusal => {
    const tape = putsInOneSlot(1)
    const [asked, submit] = tape.entries.filter(entry => entry.kind === 'handled')
    if (asked === undefined || submit === undefined) throw new Error('there is no submit')
    const { subject } = submit
    // The request came 500 ms earlier, and the submit of the tape is its second one.
    const timer = tape.handled(1_000, asked.actor, 'tick')
    Object.assign(asked, { atMs: 500 })
    Object.assign(submit, { cause: timer.event })
    const first = tape.handled(501, submit.actor, 'submit', {
      from: asked.actor,
      cause: asked.event,
      subject,
    })
    tape.handled(502, asked.actor, refusal, { from: submit.actor, cause: first.event, subject })
    const [trace] = tracesOf(tape.entries)
    expect(trace?.path.flatMap(({ wait }) => wait?.why ?? [])).toEqual(['a response from kv.0'])
  },
)

test('the critical path has the length of the request', () => {
  const [trace] = tracesOf(putsInOneSlot(2).entries)
  const sum = trace?.path.reduce((total, { fromMs, toMs }) => total + toMs - fromMs, 0)
  expect(sum).toBeCloseTo(10, 6)
  expect(trace?.explanation).toBe('10.0 ms: 1.3 network, 4.0 disk, 4.7 code')
})

/** A mutation of n1 from 700 to 1,012 ms. It reads, and then commits at 1,000 ms, together with another call. */
function mutation(more: Partial<Requested> = {}) {
  const tape = putsInOneSlot(1)
  const read = { call: { asker: 'n1', number: 9 } }
  const transaction = { session: 'n1.s', sequence: 1 }
  const [commit] = tape.entries as [Handled]
  Object.assign(commit, { cause: 501, subject: { ...commit.subject, transaction } })
  const asked = tape.handled(701, commit.actor, 'read', { cause: 500, subject: read })
  tape.replied(asked, 701.1, read)
  const request: Requested = {
    ...{ kind: 'request', node: 'n1', process: 'life of n1', event: 500, atMs: 700, tookMs: 312 },
    ...{ traceId: 'a'.repeat(32), spanId: 'b'.repeat(16), parentId: undefined, sampled: false, kept: false },
    ...{ route: 'once', path: 'ann', status: 0, outcome: 'ok', client: 'application', label: 'mutation bid' },
    subject: { transaction },
    ...more,
  }
  return { tape, request, commit }
}

function traceOf({ entries }: Tape, request: Requested, ...more: readonly RecordingEntry[]): Trace {
  return assemble(new Recording([...entries, request, ...more]), request)
}

test.each([
  ['its own', 500],
  ['a shared', 501],
])('the path of a call leads through its read and %s commit', (_, cause) => {
  const { tape, request, commit } = mutation()
  Object.assign(commit, { cause })
  const { path, spans } = traceOf(tape, request)
  const sums = sumsOf(path)
  expect([sums.disk, sums.waiting]).toEqual([4, 0])
  expect(sums.code).toBeCloseTo(4.8)
  expect(sums.unattributed).toBeCloseTo(301.9)
  expect(spans[0]?.name).toBe('mutation bid')
})

test('a call whose commit has no recorded response waits for its group', () => {
  const { tape, request } = mutation({ outcome: 'outcome-unknown', tookMs: 900 })
  const entries = tape.entries.filter(({ atMs }) => atMs <= 1_001)
  const { path } = assemble(new Recording([...entries, request]), request)
  expect(path.at(-1)?.wait?.why).toBe('a response from kv.0')
})

test('a shared commit is exported only with the call that has caused it', () => {
  const { tape, request } = mutation()
  const { spans } = spansOf(new Recording([...tape.entries, request]), request)
  expect(spans.map(({ name }) => name)).toEqual(['mutation bid'])
})

test("a client's call has the work of its requests, although its report arrives late", () => {
  const { tape, request } = mutation({ client: 'connect', event: 900, atMs: 750, subject: {} })
  const part = { ...request, client: 'synod-client', route: 'read', event: 500, atMs: 701, tookMs: 1 }
  const commit = { ...part, route: 'transact', event: 501, atMs: 1_000, tookMs: 10 }
  const trace = traceOf(tape, request, part, commit)
  expect([trace.startMs, trace.endMs, sumsOf(trace.path).disk]).toEqual([701, 1_013, 4])
  const ofAnotherCall = { ...commit, traceId: 'c'.repeat(32) }
  expect(sumsOf(traceOf(tape, request, part, ofAnotherCall).path).disk).toBe(0)
})

test('a step of a job has the transactions of its own run', () => {
  const { tape, request } = mutation({ label: 'job mails', event: 900, subject: {} })
  const nested = { ...request, event: 501, atMs: 999, tookMs: 12 }
  expect(sumsOf(traceOf(tape, request, nested).path).disk).toBe(4)
  expect(traceOf(tape, request, { ...nested, path: 'bob' }).choices).toEqual([])
})

test('a long time between two events is not code', () => {
  const tape = putsInOneSlot(1)
  Object.assign(tape.entries[0] as Handled, { atMs: 700 })
  expect(tracesOf(tape.entries)[0]?.explanation).toBe(
    '310 ms: 1.3 network, 4.0 disk, 3.8 code, 301 unattributed',
  )
})

test('a trace has the error of its own call, and an export does not', () => {
  const { tape, request } = mutation({ outcome: 'refused' })
  const note = {
    kind: 'note',
    node: 'n1',
    process: request.process,
    actor: '',
    atMs: 1_012,
    name: 'call failed',
  } as const
  const notes = [499, 500].map(event => ({
    ...note,
    event,
    attributes: { event, error: `too low ${event}` },
  }))
  const { error, spans } = traceOf(tape, request, ...notes)
  expect([error, spans[0]?.error]).toEqual(['too low 500', 'too low 500'])
  const exported = spansOf(new Recording([...tape.entries, request, ...notes]), request)
  expect(JSON.stringify(exported)).not.toContain('too low')
})

test('exported spans keep the tracestate, and say which parents are remote', () => {
  const { tape, request } = mutation({
    client: 'curl',
    event: 501,
    parentId: 'c'.repeat(16),
    traceState: 'a=1',
  })
  const { spans } = spansOf(new Recording([...tape.entries, request]), request)
  expect(new Set(spans.map(({ traceState }) => traceState))).toEqual(new Set(['a=1']))
  const remote = spans.filter(({ isParentRemote }) => isParentRemote)
  expect(remote.map(({ name, node }) => `${name} ${node}`)).toEqual(['mutation bid n1', 'fsync n2'])
})

test('clocks that differ move no message before its sending', () => {
  const [, trace] = tracesOf(putsInOneSlot(2, { n2: -250 }).entries)
  expect(trace?.errorMs).toBeCloseTo(0.65, 6)
  for (const { sentMs, arrivedMs = 0 } of trace?.messages ?? [])
    expect(arrivedMs).toBeGreaterThanOrEqual(sentMs)
  expect(trace?.spans.find(({ name }) => name === 'fsync on n2')?.startMs).toBeCloseTo(1_003.2, 0)
})

test('entries may come twice, and in any order', () => {
  const { entries } = putsInOneSlot(2)
  expect(tracesOf([...entries, ...entries].reverse())).toEqual(tracesOf(entries))
})

test('two requests of one trace share no span ID', () => {
  const recording = new Recording(putsInOneSlot(2).entries, {})
  const ids = rootsOf(recording).flatMap(root => {
    const records = requestRecordsOf(recording, root)
    const maker = new SpanMaker(recording, records, criticalPathOf(recording, records), 'a'.repeat(32))
    maker.root([])
    for (const call of callsOf(messagesOf(recording, records))) maker.call(call)
    return maker.spans().map(({ spanId }) => spanId)
  })
  expect([ids.length, new Set(ids).size]).toEqual([6, 6])
})

test('a trace that is too large says how much it left out', () => {
  const { entries } = putsInOneSlot(1)
  const notes = entries.flatMap(entry => (entry.kind === 'handled' && entry.type === 'submit' ? [entry] : []))
  const [submit] = notes
  if (submit === undefined) throw new Error('there is no submit')
  const copies = Array.from({ length: 30_000 }, (_, index) => ({ ...submit, event: 1_000 + index }))
  const [trace] = tracesOf([...entries, ...copies])
  expect(trace?.spans.length).toBeLessThanOrEqual(2_000)
  expect(trace?.left).toBeGreaterThan(10_000)
})

test('a call whose caller left no records covers only the recorded part', () => {
  const tape = new Tape()
  const subject = { transaction: { session: 'n2.s', sequence: 1 } }
  const call = { asker: 'n2', number: 1 }
  const begin = tape.handled(1_000, 'n2/session/main', 'transact', { subject: { call } })
  const submit = tape.message(begin, 1_001, 1_002, 'n1/learner/kv.0', 'submit', { subject })
  const prepare = tape.message(submit, 1_003, 1_004, 'n2/learner/kv.1', 'prepare', { subject })
  tape.message(prepare, 1_074, 1_075, submit.actor, 'vote', { subject })
  tape.replied(tape.handled(2_880, begin.actor, 'tick'), 2_880, { call })
  const [trace] = tracesOf(tape.entries.filter(({ node }) => node !== 'n1'))
  expect(trace?.spans.find(({ name }) => name === 'prepare kv.1')).toMatchObject({
    startMs: 1_004,
    endMs: 1_074,
    attributes: { 'synod.unknown': 'start,end', 'server.address': 'n2' },
  })
})

test('work that outlives the request links to its cause', () => {
  const tape = putsInOneSlot(1)
  tape.handled(1_004, 'n3/acceptor/kv.0', 'accept', { subject: { slot: 7, term: '1.n1' }, wrote: true })
  tape.committed('n3', 1_005, 50)
  const recording = new Recording(tape.entries)
  const spans = rootsOf(recording).flatMap(root => spansOf(recording, root).spans)
  const named = (name: string) => spans.find(span => span.name === name)
  const [root] = spans
  const background = named('background work')
  expect(spans.filter(({ traceId, parentId }) => traceId === root?.traceId && !parentId)).toEqual([root])
  expect(background).toMatchObject({
    traceId: root?.attributes['synod.background_trace'],
    links: [{ traceId: root?.traceId, spanId: root?.spanId }],
  })
  expect(spans.find(({ node, name }) => node === 'n3' && name === 'fsync')).toMatchObject({
    endMs: 1_055,
    traceId: background?.traceId,
    parentId: background?.spanId,
    links: [{ traceId: root?.traceId, spanId: named('replicate slot')?.spanId }],
  })
})

test('a trace has the exit that interrupted a call, and the elections of its own groups', () => {
  const tape = new Tape()
  const call = { asker: 'n2', number: 1 }
  const begin = tape.handled(1_000, 'n2/session/main', 'transact', { subject: { call } })
  tape.message(begin, 1_001, 1_002, 'n1/learner/kv.0', 'submit', { subject: { call } })
  tape.replied(tape.handled(2_000, begin.actor, 'tick'), 2_000, { call })
  const note = { kind: 'note', process: 'other', event: 0 } as const
  tape.entries.push({ ...note, node: '', actor: 'n1', atMs: 1_100, name: 'ended', attributes: {} })
  for (const group of ['kv.0', 'kv.1'])
    tape.entries.push({ ...note, node: 'n3', actor: 'n3', atMs: 1_500, name: 'leads', attributes: { group } })
  const [root, submit] = tracesOf(tape.entries)[0]?.spans.filter(({ kind }) => kind !== 'internal') ?? []
  expect(root?.events.map(({ name, atMs }) => `${atMs} ${name}`)).toEqual([
    '1100 node exited',
    '1500 leader elected',
  ])
  expect(submit).toMatchObject({
    endMs: 1_100,
    attributes: { 'error.type': 'node-exited', 'server.address': 'n1' },
  })
})
