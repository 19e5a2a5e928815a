import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import type { Address } from '../address.ts'
import { Changes } from './changes.ts'
import { archiveCrashTail } from './crash-tail.ts'
import { excerpt, trimBlocks } from './excerpt.ts'
import { BlockWriter } from './format/block-writer.ts'
import { maxRecordWords } from './format/layout.ts'
import { BlockReader, readBlocks } from './format/reader.ts'
import type { RecordingEntry } from './format/records.ts'
import { writeNote } from './note.ts'
import { Recorder } from './recorder.ts'
import { RingFile } from './ring-file.ts'
import { selectTraces } from './select-traces.ts'
import { type KeepMessage, TraceArchiver } from './trace-archiver.ts'

const blockBytes = maxRecordWords * 4 * 4
const session = 'n1/session/main' as Address
const leader = 'n1/learner/g' as Address
const acceptor = 'n1/acceptor/g' as Address
const subjects = {
  session: { transact: { call: 'asks' } },
  learner: { submit: { transaction: 'tx' }, vote: { transaction: 'tx' } },
  acceptor: { accept: { slot: 'slot' } },
} as const

function node(folder = mkdtempSync(join(tmpdir(), 'keeper-'))) {
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  const open = (name: string) => new RingFile(join(folder, name), blockBytes, 8)
  const [detail, kept, values] = [open('detail'), open('kept'), open('values')]
  const time = { ms: 10_000 }
  const clock = { monotonicMs: () => time.ms, wallMs: () => 5_000_000 + time.ms }
  const begin = (sink: RingFile) =>
    new BlockWriter({ words: blockBytes / 4, first: sink.next, clock, sink, about: () => ({ node: 'n1' }) })
  const recorder = new Recorder(begin(detail), subjects, clock.monotonicMs)
  const changes = new Changes()
  recorder.changes = changes
  const told: KeepMessage[] = []
  const keeper = new TraceArchiver({
    detail,
    archive: begin(kept),
    changes,
    values: begin(values),
    first: detail.next,
    monotonicMs: clock.monotonicMs,
    tellOthers: message => told.push(message),
  })
  /** Records an event, and returns its number. */
  const handle = (to: Address, message: object, cause = 0, wrote = false): number => {
    time.ms += 1
    recorder.turn(time.ms)
    const [, type = ''] = to.split('/')
    recorder.began(to, type, { kind: 'message', from: session, message, cause }, undefined)
    recorder.ended(wrote, false)
    return recorder.event
  }
  const settle = async () => {
    recorder.flush()
    time.ms += 5_000
    await keeper.work()
    return entriesOf(kept)
  }
  return { folder, recorder, keeper, told, time, detail, kept, values, handle, settle }
}

function entriesOf(file: RingFile): RecordingEntry[] {
  return file
    .sequences()
    .flatMap(sequence => [...new BlockReader(file.read(sequence) ?? new Uint8Array()).entries()])
}

const typesOf = (entries: readonly RecordingEntry[]) =>
  entries.flatMap(entry => (entry.kind === 'handled' ? [entry.type] : []))

/** A request whose transaction stands in slot 7, between others of the same form. */
function story({ recorder, handle, time }: ReturnType<typeof node>, tx: string, slot: number) {
  const request = recorder.number()
  const beganMs = time.ms
  const asked = handle(session, { type: 'transact', tag: slot }, request)
  const submitted = handle(leader, { type: 'submit', tx }, asked)
  const proposed = handle(leader, { type: 'propose' }, submitted)
  handle(acceptor, { type: 'accept', slot }, proposed, true)
  recorder.committed(slot, [{ actor: 'acceptor/g' as never, key: 'k', value: 1 }], time.ms)
  recorder.concerns(leader, tx, slot, 'committed')
  return { request, beganMs, endedMs: time.ms }
}

test('the story of one request is copied, with its slot and commit, and nothing of the others', async () => {
  const test = node()
  story(test, 's:1', 6)
  const wanted = story(test, 's:2', 7)
  story(test, 's:3', 8)
  test.keeper.keep('asked', wanted.request, wanted.beganMs, wanted.endedMs)
  const entries = await test.settle()
  expect(typesOf(entries)).toEqual(['transact', 'submit', 'propose', 'accept'])
  expect(entries.filter(entry => entry.kind === 'committed')).toMatchObject([
    { turn: 7, writers: [{ actor: 'acceptor/g' }] },
  ])
  expect(test.told).toMatchObject([
    { transactions: [['s', [2]]], calls: [[session, [7]]], slots: [['g', [7]]] },
  ])
})

test('what a kept transaction changed is written to a file of its own, and nothing of others', async () => {
  const test = node()
  const change = (tx: string, key: string, after: string | undefined) =>
    test.recorder.changed(leader, tx, key, null, after)
  change('s:2', 'kv/late', 'from an earlier request of the same name')
  test.time.ms += 10_000
  const wanted = story(test, 's:2', 7)
  change('s:1', 'kv/a', 'other')
  change('s:2', 'kv/b', 'new')
  change('s:2', 'kv/c', undefined)
  test.keeper.keep('asked', wanted.request, wanted.beganMs, wanted.endedMs)
  expect(JSON.stringify(await test.settle())).not.toContain('kv/')
  expect(entriesOf(test.values)).toMatchObject([
    {
      name: 'changed',
      actor: leader,
      attributes: { transaction: 's:2', key: 'kv/b', before: null, after: 'new' },
    },
    { attributes: { transaction: 's:2', key: 'kv/c', before: null } },
  ])
})

test('a transaction with many writes takes no more than its share', async () => {
  const test = node()
  const wanted = story(test, 's:2', 7)
  for (let key = 0; key < 60; key++) test.recorder.changed(leader, 's:2', `kv/${key}`, key, key + 1)
  test.keeper.keep('asked', wanted.request, wanted.beganMs, wanted.endedMs)
  await test.settle()
  expect(entriesOf(test.values)).toHaveLength(50)
})

test('a request in a run is copied without the others', async () => {
  const test = node()
  const { recorder, time } = test
  const began = Array.from({ length: 4 }, () => ({ event: recorder.number(), atMs: time.ms }))
  recorder.turn(time.ms)
  for (const [index, { event }] of began.entries()) {
    const message = { type: 'transact', tag: 20 + index }
    recorder.began(session, 'session', { kind: 'message', from: leader, message, cause: event }, undefined)
    time.ms += 1
    recorder.ended(false, false)
  }
  const [, , wanted] = began
  if (wanted !== undefined) test.keeper.keep('asked', wanted.event, wanted.atMs, time.ms)
  expect(await test.settle()).toMatchObject([
    { kind: 'handled', event: 7, cause: 3, atMs: 5_010_002, subject: { call: { number: 22 } } },
  ])
})

test('another node copies its part when it is told', async () => {
  const test = node()
  test.handle(acceptor, { type: 'accept', slot: 7 })
  test.handle(acceptor, { type: 'accept', slot: 8 })
  test.keeper.asked({
    type: 'keep',
    spans: [{ fromAgoMs: 100, toAgoMs: 0 }],
    transactions: [],
    calls: [],
    slots: [['g', [8]]],
  })
  const entries = await test.settle()
  expect(entries).toMatchObject([{ kind: 'handled', subject: { slot: 8 } }])
})

test('a node that is told late copies the same part', async () => {
  const test = node()
  test.handle(acceptor, { type: 'accept', slot: 8 })
  test.time.ms += 700
  const late = { minMs: 650, maxMs: 690 }
  const spans = [{ fromAgoMs: 50, toAgoMs: 0 }]
  test.keeper.asked({ type: 'keep', spans, transactions: [], calls: [], slots: [['g', [8]]] }, late)
  expect(await test.settle()).toMatchObject([{ kind: 'handled', subject: { slot: 8 } }])
})

test('everything around a fault is copied, once', async () => {
  const test = node()
  test.handle(leader, { type: 'long before' })
  test.time.ms += 5_000
  test.handle(leader, { type: 'before' })
  test.keeper.keepAround(test.time.ms)
  test.keeper.keepAround(test.time.ms + 10)
  test.handle(leader, { type: 'after' })
  expect(typesOf(await test.settle())).toEqual(['before', 'after'])
})

test('the last second of a life of the process is copied at the next start', () => {
  const test = node()
  test.handle(leader, { type: 'long before' })
  test.time.ms += 5_000
  test.handle(leader, { type: 'last' })
  test.recorder.flush()
  const [detail, kept] = ['detail', 'kept'].map(name => new RingFile(join(test.folder, name), blockBytes, 8))
  if (detail === undefined || kept === undefined) throw new Error('no files')
  expect(archiveCrashTail(detail, kept)).toBe(true)
  expect(typesOf(entriesOf(kept))).toEqual(['last'])
})

test('the queue is bounded, and what is dropped is counted', () => {
  const { keeper } = node()
  const empty = { type: 'keep', spans: [], transactions: [], calls: [], slots: [] } as const
  for (let message = 0; message < 2_010; message++) keeper.asked(empty)
  expect(keeper.dropped).toBe(10)
})

test('a keeper that falls behind drops the stories for comparison first', async () => {
  const { keeper, time } = node()
  for (let second = 0; second < 10; second++) {
    keeper.keep('asked', 1, time.ms, time.ms)
    // Nothing is due yet.
    await keeper.work()
  }
  keeper.keep('other', 2, time.ms, time.ms)
  expect(keeper.dropped).toBe(1)
  keeper.keep('failed', 3, time.ms, time.ms)
  keeper.keep('asked', 4, time.ms, time.ms)
  expect(keeper.dropped).toBe(1)
})

test('the record of a kept request still names its transaction', async () => {
  const one = node()
  one.recorder.note('x', 'a text that is not kept', {})
  story(one, 'other:1', 6)
  const { request: event, beganMs, endedMs } = story(one, 's:1', 7)
  one.recorder.request({
    event,
    beganMs,
    endedMs,
    trace: [0, 0, 0, 1],
    span: [0, 1],
    parent: undefined,
    isSampled: false,
    route: 'PUT /kv',
    path: '/kv/a',
    client: '',
    status: 200,
    outcome: 'ok',
    transaction: { session: 's', sequence: 1 },
  })
  one.keeper.keep('asked', event, beganMs, endedMs)
  const kept = await one.settle()
  expect(kept.find(entry => entry.kind === 'request')).toMatchObject({
    path: '/kv/a',
    kept: true,
    subject: { transaction: { session: 's', sequence: 1 } },
  })
})

test('a detail that cannot be read costs the story, and not the node', async () => {
  const test = node()
  const { request, beganMs, endedMs } = story(test, 's:1', 6)
  test.keeper.keep('asked', request, beganMs, endedMs)
  test.detail.close()
  test.time.ms += 5_000
  await test.keeper.work()
  expect(test.keeper.dropped).toBe(1)
  expect(archiveCrashTail(test.detail, test.kept)).toBe(false)
})

test('under steady requests, two nodes do not pass old time spans back and forth', async () => {
  const nodes = [node(), node()] as const
  for (let round = 1; round <= 10; round++) {
    for (const [at, one] of nodes.entries()) {
      for (const message of nodes[1 - at]?.told.splice(0) ?? []) one.keeper.asked(message)
      const { request, beganMs, endedMs } = story(one, `s${at}:${round}`, round)
      one.keeper.keep('asked', request, beganMs, endedMs)
      await one.settle()
    }
  }
  expect(nodes[1].told.flatMap(({ spans }) => spans).length).toBeLessThanOrEqual(2)
})

test('the values of old changes are released', async () => {
  const test = node()
  const wanted = story(test, 's:2', 7)
  test.recorder.changed(leader, 's:2', 'kv/old', 0, 1)
  test.time.ms += 120_000
  story(test, 's:3', 8)
  test.recorder.changed(leader, 's:2', 'kv/new', 0, 1)
  test.keeper.keep('asked', wanted.request, wanted.beganMs, test.time.ms)
  await test.settle()
  expect(entriesOf(test.values)).toMatchObject([{ attributes: { key: 'kv/new' } }])
})

const blocksOf = (file: RingFile) => [...excerpt(file, 0, Number.POSITIVE_INFINITY)]
const entriesIn = (blocks: Iterable<BlockReader>) => [...blocks].flatMap(block => [...block.entries()])

test('a reader selects the same records of a request as the archiver', async () => {
  const test = node()
  story(test, 's:1', 6)
  const wanted = story(test, 's:2', 7)
  story(test, 's:3', 8)
  test.keeper.keep('asked', wanted.request, wanted.beganMs, wanted.endedMs)
  const archived = await test.settle()
  const blocks = [...readBlocks(Buffer.concat(blocksOf(test.detail)))]
  const request = { process: blocks[0]?.process ?? '', event: wanted.request }
  const selected = entriesIn(await selectTraces(blocks, [request], async () => undefined))
  expect(selected.map(({ kind }) => kind)).toEqual(archived.map(({ kind }) => kind))
  expect(typesOf(selected)).toEqual(['transact', 'submit', 'propose', 'accept'])
})

test('a trimmed block has the records of the time, and all notes', () => {
  const test = node()
  test.recorder.note(leader, 'leads', {})
  story(test, 's:1', 6)
  test.time.ms += 10
  const { beganMs, endedMs } = story(test, 's:2', 7)
  test.time.ms += 10
  story(test, 's:3', 8)
  test.recorder.flush()
  const trimmed = trimBlocks(blocksOf(test.detail), 5_000_000 + beganMs, 5_000_001 + endedMs)
  const entries = entriesIn(readBlocks(Buffer.concat([...trimmed])))
  expect(typesOf(entries)).toEqual(['transact', 'submit', 'propose', 'accept'])
  expect(entries.filter(({ kind }) => kind === 'committed')).toMatchObject([{ turn: 7 }])
  expect(entries.filter(({ kind }) => kind === 'note')).toMatchObject([{ name: 'leads' }])
})

test('records follow a wall clock that was set', () => {
  const { detail } = node()
  const clock = { offsetMs: 5_000_000, monotonicMs: () => 1, wallMs: () => clock.offsetMs }
  const block = new BlockWriter({ words: blockBytes / 4, first: 1, clock, sink: detail, about: () => ({}) })
  for (const stepMs of [0, 5, 3_600_000]) {
    clock.offsetMs += stepMs
    block.followWallClock()
    writeNote(block, 0, 1, '', 'note', {})
  }
  block.flush()
  expect(entriesOf(detail).map(({ atMs }) => atMs)).toEqual([5_000_000, 5_000_000, 8_600_005])
})
