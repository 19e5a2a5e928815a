import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import type { RegisterOperation, Value } from './history.ts'
import { parseRegisterHistory } from './history.ts'
import { parseJepsenLog } from './jepsen-log.fixture.ts'
import { checkLinearizability } from './linearizability.ts'

const common = { client: 'c', key: 'k', outcome: 'ok' as const }
const get = (call: number, end: number, output: Value): RegisterOperation => ({
  ...common,
  op: 'get',
  call,
  return: end,
  output,
})
const put = (call: number, end: number, value: Value): RegisterOperation => ({
  ...common,
  op: 'put',
  call,
  return: end,
  value,
})
const cas = (call: number, end: number, from: Value, value: Value, swapped: boolean): RegisterOperation => ({
  ...common,
  op: 'cas',
  call,
  return: end,
  from,
  value,
  swapped,
})
const lost = (operation: RegisterOperation): RegisterOperation => ({
  ...operation,
  return: undefined,
  outcome: 'unknown',
})
const verdict = (...history: RegisterOperation[]) => checkLinearizability(history).verdict

describe('registers', () => {
  it('a read sees the last write that ended before it, or one that overlaps it', () => {
    expect(verdict(put(0, 1, 'a'), get(2, 3, 'a'))).toBe('ok')
    expect(verdict(put(0, 1, 'a'), put(2, 5, 'b'), get(3, 4, 'a'))).toBe('ok')
    expect(verdict(put(0, 1, 'a'), put(2, 5, 'b'), get(3, 4, 'b'))).toBe('ok')
    expect(verdict(put(0, 1, 'a'), put(2, 3, 'b'), get(4, 5, 'a'))).toBe('violated')
    expect(verdict(get(0, 1, 'a'), put(2, 3, 'a'))).toBe('violated')
    expect(verdict(put(0, 9, 'a'), get(1, 2, 'a'), get(3, 4, null))).toBe('violated')
  })

  it('an operation that ends at the instant at which another begins is concurrent with it', () => {
    expect(verdict(put(0, 1, 'a'), get(1, 2, null))).toBe('ok')
    expect(verdict(put(0, 1, 'a'), get(1.5, 2, null))).toBe('violated')
  })

  it('a swap happens only from its value, and its refusal is an answer, too', () => {
    expect(verdict(put(0, 1, 1), cas(2, 3, 1, 2, true), get(4, 5, 2))).toBe('ok')
    expect(verdict(put(0, 1, 1), cas(2, 3, 7, 2, true))).toBe('violated')
    expect(verdict(put(0, 1, 1), cas(2, 3, 1, 2, false))).toBe('violated')
    expect(verdict(put(0, 1, 1), cas(2, 3, 7, 2, false), get(4, 5, 1))).toBe('ok')
    expect(verdict(put(0, 1, 1), cas(2, 9, 1, 2, true), cas(3, 8, 1, 3, true))).toBe('violated')
  })

  it('of two writes of the same value, the later one may take effect later', () => {
    expect(verdict(put(0, 2, 'a'), put(0, 10, 'a'), put(3, 4, 'b'), get(5, 6, 'a'))).toBe('ok')
    expect(verdict(put(0, 2, 'a'), put(0, 2, 'a'), put(3, 4, 'b'), get(5, 6, 'a'))).toBe('violated')
  })

  it('each key is a separate register, and values are compared as JSON', () => {
    const other = { ...get(2, 3, null), key: 'l' }
    expect(verdict(put(0, 1, { a: 1, b: [2] }), other, get(4, 5, { b: [2], a: 1 }))).toBe('ok')
    expect(verdict(put(0, 1, '1'), get(2, 3, 1))).toBe('violated')
  })

  it('a key starts with null, or with a given value', () => {
    expect(verdict(get(0, 1, null))).toBe('ok')
    expect(checkLinearizability([get(0, 1, 7)], { initial: () => 7 }).verdict).toBe('ok')
    expect(checkLinearizability([get(0, 1, null)], { initial: () => 7 }).verdict).toBe('violated')
  })

  it('an unknown operation may explain an answer, but only once, and not before its call', () => {
    const write = lost(put(2, 3, 'b'))
    expect(verdict(put(0, 1, 'a'), write, get(4, 5, 'a'), get(6, 7, 'b'))).toBe('ok')
    expect(verdict(put(0, 1, 'a'), write, get(4, 5, 'b'), get(6, 7, 'a'))).toBe('violated')
    expect(verdict(put(0, 1, 'a'), get(1.2, 1.3, 'b'), write)).toBe('violated')
    expect(verdict(put(0, 1, 'a'), write, get(4, 5, 'b'), put(6, 7, 'c'), get(8, 9, 'b'))).toBe('violated')
    expect(verdict(lost(cas(0, 1, null, 1, true)), lost(cas(0, 1, 1, 2, true)), get(4, 5, 2))).toBe('ok')
  })

  it('a failed operation did not happen', () => {
    const failed: RegisterOperation = { ...put(2, 3, 'b'), outcome: 'fail' }
    expect(verdict(put(0, 1, 'a'), failed, get(4, 5, 'a'))).toBe('ok')
    expect(verdict(put(0, 1, 'a'), failed, get(4, 5, 'b'))).toBe('violated')
  })
})

describe('answers', () => {
  it('a violation names the key, the first unexplained answer, and an order of everything before it', () => {
    const good = [put(0, 1, 'a'), put(2, 3, 'b'), get(4, 5, 'b')]
    const stale = get(6, 7, 'a')
    const open = put(6, 20, 'd')
    const later = [put(8, 9, 'c'), get(10, 11, 'b')]
    const elsewhere = { ...get(0, 1, null), key: 'other' }
    const result = checkLinearizability([elsewhere, ...good, stale, open, ...later])
    expect(result).toEqual({ verdict: 'violated', key: 'k', impossible: stale, prefix: good, open: [open] })
  })

  it('the first impossible answer is found in a long history, however late it appears', () => {
    for (const wrong of [5, 700, 2_900]) {
      const history = Array.from({ length: 3_000 }, (_, i) =>
        i % 3 === 2 ? get(10 * i, 10 * i + 25, i - 1) : put(10 * i, 10 * i + 5, i),
      )
      const read = get(10 * wrong + 3, 10 * wrong + 4, wrong - 5)
      const result = checkLinearizability([...history, read])
      expect(result).toMatchObject({ verdict: 'violated', impossible: read })
      if (result.verdict === 'violated') {
        const before = history.filter(operation => (operation.return ?? 0) < 10 * wrong + 4)
        expect(result.prefix.length).toBeGreaterThanOrEqual(before.length)
        for (const operation of before) expect(result.prefix).toContain(operation)
      }
    }
  })

  it('if the budget runs out, the answer is unknown', () => {
    const history: RegisterOperation[] = []
    for (let i = 0; i < 12; i++) history.push(put(0, 100, i % 2), cas(0, 100, i % 2, (i + 1) % 2, i % 4 < 3))
    for (let i = 0; i < 3; i++) history.push(get(200 + 2 * i, 201 + 2 * i, i % 2))
    const result = checkLinearizability(history, { budget: 50 })
    expect(result).toMatchObject({ verdict: 'unknown', key: 'k' })
    expect(checkLinearizability(history).verdict).toBe('violated')
  })
})

describe('recorded histories of etcd', () => {
  const fixtures = join(import.meta.dirname, 'fixtures')
  const check = (file: string) => checkLinearizability(parseJepsenLog(readFileSync(file, 'utf8'))).verdict

  // `pnpm test:histories FOLDER` checks a larger collection.
  it.each([
    ['linearizable/etcd_002.txt', 'ok'],
    ['linearizable/etcd_056.txt', 'ok'],
    ['linearizable/etcd_102.txt', 'ok'],
    ['violated/etcd_000.txt', 'violated'],
    ['violated/etcd_040.txt', 'violated'],
    ['violated/etcd_060.txt', 'violated'],
  ])('%s is %s', (file, expected) => {
    expect(check(join(fixtures, file))).toBe(expected)
  })

  it('an unknown line is named', () => {
    expect(() => parseJepsenLog('INFO  jepsen.util - 1\t:ok\t:read\t3')).toThrow(/line 1: process 1 ends/)
    expect(() => parseJepsenLog('hello')).toThrow(/line 1: not a line/)
  })
})

it.each([
  [0, 'violated'],
  [7, 'violated'],
  [9, 'ok'],
])('a read of age %i ms that misses a write acknowledged 8 ms before is %s', (ageMs, verdict) => {
  const lines = [
    { op: 'put', value: 1, call: 1e6, return: 2e6 },
    { op: 'get', output: null, ageMs, call: 10e6, return: 11e6 },
  ].map(line => JSON.stringify({ client: 'c', key: 'k', outcome: 'ok', ...line }))
  expect(checkLinearizability(parseRegisterHistory(lines)).verdict).toBe(verdict)
})
