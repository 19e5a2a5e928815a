import { existsSync, mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import Database from 'better-sqlite3'
import { afterEach, describe, expect, it } from 'vitest'
import { limits } from './limits.ts'
import { attributes, cleanUp, from, newFile, newStore, span, spanId, traceId } from './traces.fixture.ts'

afterEach(cleanUp)

const spansOf = (store: ReturnType<typeof newStore>, trace: number) =>
  store
    .trace(traceId(trace))
    ?.resourceSpans.flatMap(({ scopeSpans }) => scopeSpans.flatMap(({ spans }) => spans))

describe('a trace', () => {
  it('comes back as it was sent, with the parts of several requests', () => {
    const file = newFile()
    const store = newStore({ file })
    const orders = from('orders', span(1, 1), span(2, 2))
    const stock = from('stock', span(1, 3, { parent: 1 }))
    store.add([orders])
    store.add([stock, from('orders', span(1, 4, { parent: 1 }))])
    const expected = [from('orders', span(1, 1), span(1, 4, { parent: 1 })), stock]
    expect(store.trace(traceId(1))?.resourceSpans).toEqual(expected)
    store.close()
    expect(newStore({ file }).trace(traceId(1))?.resourceSpans).toEqual(expected)
  })

  it('does not hold fields that OTLP does not have', () => {
    const store = newStore()
    store.add([{ ...from('orders', { ...span(1, 1), secret: 'x' } as never), secret: 'x' }])
    expect(store.trace(traceId(1))?.resourceSpans).toEqual([from('orders', span(1, 1))])
  })

  it('holds a span that was sent again once, as it was sent last', () => {
    const store = newStore()
    store.add([from('orders', span(1, 1, { name: 'first' }), span(1, 2))])
    store.add([from('orders', span(1, 1, { name: 'last' }))])
    expect(spansOf(store, 1)?.map(({ name }) => name)).toEqual(['work', 'last'])
  })

  it('holds the spans of a client and a server that share an id', () => {
    const store = newStore()
    store.add([from('gateway', span(1, 1, { kind: 3 })), from('orders', span(1, 1, { kind: 2 }))])
    expect(spansOf(store, 1)).toHaveLength(2)
  })
})

describe('bounds', () => {
  it('the oldest traces give way when the file is full', () => {
    const maxBytes = 2 << 20
    const file = newFile()
    const store = newStore({ file, maxBytes })
    const noise = () =>
      attributes({ noise: Buffer.from(crypto.getRandomValues(new Uint8Array(3_000))).toString('hex') })
    for (let trace = 1; trace <= 1_500; trace++)
      store.add([from('orders', span(trace, 1, { attributes: noise() }))])
    const { bytes, removedTraces, traces } = store.figures()
    expect(bytes).toBeLessThan(1.25 * maxBytes)
    expect(statSync(file).size).toBeLessThanOrEqual(1.25 * maxBytes)
    expect(statSync(`${file}-wal`).size).toBeLessThan(8 << 20)
    expect(removedTraces).toBe(1_500 - traces)
    expect(traces).toBeGreaterThan(100)
    expect(store.trace(traceId(1))).toBeUndefined()
    expect(store.trace(traceId(1_500))).toBeDefined()
  })

  it('traces that are too old are removed, with the names that only they had', () => {
    let now = 1_000_000_000
    const store = newStore({ maxAgeMs: 600_000, now: () => now })
    store.add([from('old', span(1, 1))])
    now += 600_001
    store.add([from('new', span(2, 1))])
    expect(store.trace(traceId(1))).toBeUndefined()
    expect(store.services()).toEqual(['new'])
  })

  it('what a span has too much of is cut, and counted', () => {
    const store = newStore()
    const many = Object.fromEntries(Array.from({ length: 200 }, (_, index) => [`key${index}`, 'value']))
    const event = { timeUnixNano: '1', name: 'event' }
    const link = { traceId: traceId(2), spanId: spanId(2) }
    const large = span(1, 1, {
      name: 'n'.repeat(1_000),
      attributes: [...attributes({ long: 'v'.repeat(100_000) }), ...attributes(many)],
      events: Array(130).fill(event),
      links: Array(131).fill(link),
    })
    store.add([from('orders', large)])
    const [kept] = spansOf(store, 1) ?? []
    expect(kept).toMatchObject({ droppedAttributesCount: 73, droppedEventsCount: 2, droppedLinksCount: 3 })
    expect(kept?.name).toHaveLength(limits.name)
    expect(kept?.attributes?.[0]?.value).toEqual({ stringValue: 'v'.repeat(limits.text) })
  })

  it('spans that cannot be stored are left out alone, and counted by reason', () => {
    const store = newStore()
    const { spans, drops } = store.add([
      from('orders', span(1, 1), span(0, 2), span(1, 0), { ...span(1, 3), startTimeUnixNano: 'yesterday' }),
      { scopeSpans: [{ spans: [null, 7, 'span'] }] },
    ])
    expect(spans).toBe(1)
    expect(Object.fromEntries(drops)).toEqual({ 'no valid trace id or span id': 5, 'no valid start time': 1 })
    expect(store.figures().droppedSpans).toMatchObject(Object.fromEntries(drops))
    expect(spansOf(store, 1)).toHaveLength(1)
  })

  it('a trace does not grow without end', () => {
    const store = newStore()
    const many = Array.from({ length: 15_000 }, (_, index) => span(1, index + 1))
    expect(store.add([from('orders', ...many)]).spans).toBe(15_000)
    const second = store.add([from('orders', ...many), from('orders', span(2, 1))])
    expect(second.spans).toBe(1)
    expect(Object.fromEntries(second.drops)).toEqual({ 'the trace is too large': 15_000 })
  })
})

describe('the file', () => {
  it('a foreign file is put aside, with a line in the log', () => {
    const file = newFile()
    const log: string[] = []
    writeFileSync(
      file,
      'a letter that someone wrote, and that is longer than the header of a database '.repeat(9),
    )
    const store = newStore({ file, log: line => log.push(line) })
    expect(store.add([from('orders', span(1, 1))]).spans).toBe(1)
    expect(log).toHaveLength(1)
    expect(log[0]).toContain(`${file}.aside-1`)
    expect(existsSync(`${file}.aside-1`)).toBe(true)
  })

  it('a database of someone else is put aside, and so is a store of another version', () => {
    const file = newFile()
    const log: string[] = []
    for (const sql of ['CREATE TABLE mine (x)', 'PRAGMA user_version = 99']) {
      const database = new Database(file)
      database.exec(sql)
      database.close()
      newStore({ file, log: line => log.push(line) }).close()
    }
    expect(log).toEqual([
      expect.stringContaining('not a trace store'),
      expect.stringContaining('written by another version'),
    ])
  })

  it('damage that shows while the store is open puts the file aside', () => {
    const file = newFile()
    const log: string[] = []
    const first = newStore({ file })
    for (let trace = 1; trace <= 300; trace++) first.add([from('orders', span(trace, 1))])
    first.close()
    const database = new Database(file)
    database.unsafeMode()
    database.pragma('writable_schema = ON')
    database.exec("UPDATE sqlite_schema SET rootpage = 99999 WHERE name = 'parts'")
    database.close()
    const store = newStore({ file, log: line => log.push(line) })
    expect(store.trace(traceId(7))).toBeUndefined()
    expect(store.add([from('orders', span(1, 1))]).spans).toBe(1)
    expect(store.trace(traceId(1))).toBeDefined()
    expect(log).toEqual([expect.stringContaining('aside-1')])
    expect(readdirSync(dirname(file)).filter(name => name.includes('aside'))).toHaveLength(1)
  })

  it('a damaged trace is removed, the others stay', () => {
    const file = newFile()
    const log: string[] = []
    const store = newStore({ file, log: line => log.push(line) })
    store.add([from('orders', span(1, 1), span(2, 1))])
    const other = new Database(file)
    other.exec("UPDATE parts SET spans = x'0102' WHERE trace = 1")
    other.close()
    expect(store.trace(traceId(1))).toBeUndefined()
    expect(store.trace(traceId(2))).toBeDefined()
    expect(log).toEqual([expect.stringContaining(traceId(1))])
  })

  it('without a usable folder, traces are kept in memory', () => {
    const file = newFile()
    const log: string[] = []
    mkdirSync(file)
    const store = newStore({ file, log: line => log.push(line) })
    expect(store.add([from('orders', span(1, 1))]).spans).toBe(1)
    expect(log).toEqual([expect.stringContaining('in memory')])
  })

  it('while the file cannot be written, spans are counted as dropped, and traces are read', () => {
    const file = newFile()
    const log: string[] = []
    const store = newStore({ file, log: line => log.push(line) })
    store.add([from('orders', span(1, 1))])
    const other = new Database(file)
    other.exec('BEGIN IMMEDIATE')
    expect(store.add([from('orders', span(2, 1))]).spans).toBe(0)
    expect(store.trace(traceId(1))).toBeDefined()
    other.exec('ROLLBACK')
    other.close()
    expect(store.add([from('orders', span(3, 1))]).spans).toBe(1)
    expect(log).toEqual([expect.stringContaining('cannot be stored'), expect.stringContaining('again')])
  })
})
