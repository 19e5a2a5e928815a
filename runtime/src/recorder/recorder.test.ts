import { describe, expect, test } from 'vitest'
import type { Address } from '../address.ts'
import { n1, n2, probe, testNode } from '../kernel/kernel.fixture.ts'
import { header, kinds } from './format/layout.ts'
import { RawBlock } from './format/raw-block.ts'
import { BlockReader } from './format/reader.ts'
import type { RecordingEntry } from './format/records.ts'
import { type MemorySink, recorded } from './recorder.fixture.ts'

const a = 'n1/type/a' as Address
const b = 'n1/type/b' as Address
const far = 'n2/type/far' as Address
const subjects = {
  type: {
    vote: { transaction: 'tx' },
    accept: { slot: 'slot', term: 'ballot' },
    read: { call: 'asks' },
    finish: { transactions: ['commit'] },
  },
} as const

function handled(entries: readonly RecordingEntry[]) {
  return entries.flatMap(entry => (entry.kind === 'handled' ? [entry] : []))
}

/** How many records of a kind were written. */
function written({ blocks }: MemorySink, kind: number): number {
  let count = 0
  for (const block of blocks.values()) {
    new RawBlock(block).each(0, Number.POSITIVE_INFINITY, record => (count += record.kind === kind ? 1 : 0))
  }
  return count
}

describe('a recorder', () => {
  test('links each event with the event that sent its message', () => {
    const { recorder, sink } = recorded()
    const node = testNode({ recorder })
    node.spawn(
      probe('type', (event, out) => event.kind === 'request' && out.send(b, { type: 'next' })),
      'a',
    )
    node.spawn(
      probe('type', (_, out) => out.send(far, { type: 'away' })),
      'b',
    )
    node.ask(a, { type: 'first' })
    node.settle()
    recorder.flush()
    const [first, next] = handled(sink.entries())
    expect(first).toMatchObject({ actor: a, type: 'first', cause: 0 })
    expect(next).toMatchObject({ actor: b, type: 'next', from: a, cause: first?.event })
    expect(node.sent()).toMatchObject([{ to: far, cause: next?.event }])
  })

  test('names the position of a message from another node as its cause', () => {
    const { recorder, sink } = recorded()
    const node = testNode({ recorder })
    node.spawn(probe('type'), 'a')
    node.kernel.receive(n2, [{ to: a, from: far, message: { type: 'hello' }, cause: -17 }])
    node.settle()
    recorder.flush()
    expect(handled(sink.entries())).toMatchObject([{ type: 'hello', from: far, cause: -17 }])
  })

  test('records the transaction, call, slot and term of a message', () => {
    const { recorder, sink } = recorded(subjects)
    const events = [
      { type: 'vote', tx: 'n3.s:1.2:7' },
      { type: 'vote', tx: 'n3.s:1.2:8' },
      { type: 'accept', slot: 2 ** 40 + 3, ballot: { round: 4, by: 'n2.1' } },
      { type: 'read', tag: 2 ** 50 + 1 },
      { type: 'finish', commit: [{ tx: 's:1' }, { tx: 's:2' }] },
    ]
    for (const message of events) {
      recorder.began(a, 'type', { kind: 'message', from: b, message }, undefined)
      recorder.ended(false, false)
    }
    recorder.flush()
    const entries = sink.entries()
    expect(handled(entries).map(entry => entry.subject)).toEqual([
      { transaction: { session: 'n3.s:1.2', sequence: 7 } },
      { transaction: { session: 'n3.s:1.2', sequence: 8 } },
      { slot: 2 ** 40 + 3, term: '4.n2.1' },
      { call: { asker: b, number: 2 ** 50 + 1 } },
      {},
    ])
    expect(entries.filter(entry => entry.kind === 'concerns').map(entry => entry.subject)).toEqual([
      { transaction: { session: 's', sequence: 1 } },
      { transaction: { session: 's', sequence: 2 } },
    ])
  })

  test('records the slot that holds a transaction', () => {
    const { recorder, sink } = recorded(subjects)
    recorder.concerns(a, 's:7', 12, 'prepared')
    recorder.flush()
    const transaction = { session: 's', sequence: 7 }
    expect(sink.entries()).toMatchObject([
      { kind: 'concerns', actor: a, step: 'prepared', subject: { transaction, slot: 12 } },
    ])
  })

  test('events that continue each other are one record, and are read as they were', () => {
    const { recorder, sink, time } = recorded(subjects)
    // The first one defines the texts.
    const numbers = [1, 7, 8, 9]
    for (const number of numbers) {
      const event = { kind: 'message', from: b, message: { type: 'vote', tx: `s:${number}` } } as const
      recorder.began(a, 'type', { ...event, cause: -number }, undefined)
      time.ms += 2
      recorder.replied(a, { node: n1, id: number + 100 })
      recorder.ended(true, false)
    }
    recorder.flush()
    expect(written(sink, kinds.handled)).toBe(2)
    const entries = sink.entries()
    expect(handled(entries)).toMatchObject(
      numbers.map((sequence, index) => ({
        event: 1 + index,
        wrote: true,
        tookMs: 2,
        atMs: 5_001_000 + 2 * index,
        cause: -sequence,
        subject: { transaction: { session: 's', sequence } },
      })),
    )
    expect(entries.filter(entry => entry.kind === 'replied')).toMatchObject(
      numbers.map((number, index) => ({
        event: 1 + index,
        subject: { call: { asker: n1, number: number + 100 } },
      })),
    )
  })

  test.each([
    ['another sender', { from: far }],
    ['a number is left out', { message: { type: 'vote', tx: 's:9' } }],
    ['another cause', { cause: 40 }],
  ])('a run ends: %s', (_, other) => {
    const { recorder, sink, time } = recorded(subjects)
    const event = { kind: 'message', from: b, cause: 20 } as const
    const events = [
      { ...event, message: { type: 'vote', tx: 's:7' } },
      { ...event, message: { type: 'vote', tx: 's:8' }, cause: 21, ...other },
    ]
    for (const one of events) {
      recorder.began(a, 'type', one, undefined)
      time.ms += 2
      recorder.ended(false, false)
    }
    recorder.flush()
    expect(written(sink, kinds.handled)).toBe(2)
    expect(handled(sink.entries())).toMatchObject([
      { atMs: 5_001_000, tookMs: 2 },
      { atMs: 5_001_002, tookMs: 2, cause: events[1]?.cause },
    ])
  })

  test('events of one cause are one record', () => {
    const { recorder, sink } = recorded()
    const node = testNode({ recorder })
    node.spawn(
      probe('type', (event, out) => {
        if (event.kind === 'request') for (let times = 0; times < 5; times++) out.send(b, { type: 'ball' })
      }),
      'a',
    )
    node.spawn(probe('type'), 'b')
    node.ask(a, { type: 'go' })
    node.settle()
    recorder.flush()
    const [go, ...balls] = handled(sink.entries())
    expect(written(sink, kinds.handled)).toBe(2)
    expect(balls.map(({ event, cause }) => [event, cause])).toEqual(
      [2, 3, 4, 5, 6].map(event => [event, go?.event]),
    )
  })

  test('the transactions of a slot are one record', () => {
    const { recorder, sink } = recorded()
    // The first one defines the texts.
    const numbers = [1, 7, 8, 9, 11]
    for (const sequence of numbers) recorder.concerns(a, `s:${sequence}`, 12, 'committed')
    recorder.flush()
    expect(written(sink, kinds.concerns)).toBe(3)
    expect(sink.entries()).toMatchObject(
      numbers.map(sequence => ({
        kind: 'concerns',
        subject: { transaction: { session: 's', sequence }, slot: 12 },
      })),
    )
  })

  test('recordings of version 1 can be read', () => {
    const { recorder, sink } = recorded()
    for (let times = 0; times < 3; times++) {
      recorder.began(a, 'type', { kind: 'timer', name: 'tick' }, undefined)
      recorder.ended(false, false)
    }
    recorder.flush()
    for (const block of sink.blocks.values()) block[header.version * 4] = 1
    expect(handled(sink.entries())).toMatchObject([{ event: 1, type: 'tick' }])
  })

  test('messages of one frame left at the same time, although a block ended between them', () => {
    const { recorder, sink, time } = recorded()
    time.ms += 250
    const envelopes = Array.from({ length: 500 }, () => ({ to: far, from: a, message: { type: 'away' } }))
    recorder.sent(envelopes, -1)
    recorder.flush()
    const times = sink.entries().map(({ atMs }) => atMs)
    expect(sink.blocks.size).toBeGreaterThan(1)
    expect(new Set(times)).toEqual(new Set([5_000_000 + time.ms]))
  })

  test('an event keeps its flags although its records end in the next block', () => {
    const { recorder, sink } = recorded()
    for (let event = 0; event < 500; event++) {
      recorder.began(a, 'type', { kind: 'message', from: b, message: { type: `event ${event}` } }, undefined)
      for (let slot = 0; slot < 10; slot++) recorder.concerns(a, 's:1', slot, 'decided')
      recorder.ended(true, false)
      recorder.flush()
    }
    const events = handled(sink.entries())
    expect(sink.blocks.size).toBeGreaterThan(5)
    expect(events.filter(event => !event.wrote)).toEqual([])
    expect(events.map(event => event.type)).toEqual(
      Array.from({ length: 500 }, (_, event) => `event ${event}`),
    )
  })

  test.each<[string, Parameters<typeof probe>[1]]>([
    ['writes a row', (_, out) => out.save('row', 1)],
    ['answers', (event, out) => event.kind === 'request' && out.reply(event.request, 1)],
    ['makes a note', (_, out) => out.note('seen')],
    ['loses a message', (_, out) => out.send('n1/type/nobody' as Address, { type: 'lost' })],
  ])('a turn that nobody notices is written with the next one that %s', (_what, act) => {
    const { recorder, sink } = recorded()
    const node = testNode({ recorder })
    node.spawn(probe('type'), 'a')
    node.spawn(probe('type', act), 'b')
    node.kernel.tell(a, { type: 'quiet' })
    node.settle()
    expect(sink.writes).toBe(0)
    node.ask(b, { type: 'loud' })
    node.kernel.turn()
    expect(handled(sink.entries())).toMatchObject([{ type: 'quiet' }, { type: 'loud' }])
  })

  test('a turn is written after its answers', () => {
    const { recorder, sink } = recorded()
    const node = testNode({ recorder })
    node.spawn(
      probe('type', (event, out) => event.kind === 'request' && out.reply(event.request, 1)),
      'a',
    )
    const writes: number[] = []
    node.kernel.ask(a, { type: 'ask' }, 1_000, () => writes.push(sink.writes))
    node.kernel.turn()
    expect([...writes, sink.writes]).toEqual([0, 1])
  })

  test('writes once a turn, and the commit names the actors that wrote', () => {
    const { recorder, sink } = recorded()
    const node = testNode({ recorder })
    node.spawn(
      probe('type', (_, out) => out.save('row', 1)),
      'a',
    )
    node.settle()
    const before = sink.writes
    node.kernel.tell(a, { type: 'save' })
    node.settle()
    expect(sink.writes - before).toBe(1)
    expect(sink.entries()).toMatchObject([
      { kind: 'handled', type: 'save', wrote: true },
      { kind: 'committed', turn: 1, rows: 1, writers: [{ actor: 'type/a', rows: 1 }] },
    ])
  })

  test('records lost messages, failures, notes and answers', () => {
    const { recorder, sink } = recorded()
    const node = testNode({ recorder })
    node.spawn(
      probe('type', (event, out) => {
        out.note('noted', { big: 'x'.repeat(10_000) })
        if (event.kind === 'request') out.reply(event.request, 'ok')
        else throw new Error('broken')
      }),
      'a',
    )
    node.ask(a, { type: 'ask' })
    node.kernel.tell(b, { type: 'nowhere' })
    node.kernel.tell(a, { type: 'break' })
    node.settle()
    const entries = sink.entries()
    expect(entries.find(entry => entry.kind === 'lost')).toMatchObject({ to: b, reason: 'no such actor' })
    expect(handled(entries).at(-1)).toMatchObject({ type: 'break', threw: true })
    expect(entries.find(entry => entry.kind === 'note')).toMatchObject({ actor: a, name: 'noted' })
    expect(entries.find(entry => entry.kind === 'replied')?.subject).toMatchObject({ call: { asker: n1 } })
  })
  test('entries of a time are those that were recorded in it', () => {
    const { recorder, sink, time } = recorded()
    for (let second = 1; second <= 5; second++) {
      time.ms = second * 1_000
      recorder.began(a, 'type', { kind: 'message', from: b, message: { type: `in ${second}` } }, undefined)
      recorder.ended(false, false)
      recorder.received(n2, -second, 1)
      recorder.committed(second, [], time.ms)
      recorder.note(a, 'noted', {})
    }
    recorder.flush()
    const within = { fromMs: 5_002_000, toMs: 5_004_000 }
    const expected = sink.entries().filter(({ atMs }) => atMs >= within.fromMs && atMs <= within.toMs)
    expect(expected).toHaveLength(12)
    expect([...sink.blocks.values()].flatMap(block => [...new BlockReader(block).entries(within)])).toEqual(
      expected,
    )
  })
})
