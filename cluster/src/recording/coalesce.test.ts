import { expect, test } from 'vitest'
import { coalesceChoices, coalesceFsyncs } from './coalesce.ts'

const kv = { node: 'n1', group: 'kv.0' }

test('fsyncs that nobody could tell apart are one, and those of other groups and later ones are not', () => {
  const busy = Array.from({ length: 100 }, (_, at) => ({ ...kv, fromMs: at, toMs: at + 0.5, count: 1 }))
  const others = [
    { node: 'n2', group: 'kv.0', fromMs: 50, toMs: 51, count: 1 },
    { ...kv, fromMs: 500, toMs: 501, count: 1 },
  ]
  const fsyncs = [...busy, ...others].sort((one, other) => one.fromMs - other.fromMs)
  expect(coalesceFsyncs(fsyncs, 1_000)).toEqual([{ ...kv, fromMs: 0, toMs: 99.5, count: 100 }, ...others])
  expect(coalesceFsyncs(fsyncs, 100)).toEqual(fsyncs)
})

test('choices that lie on each other are left out', () => {
  const choices = Array.from({ length: 100 }, (_, at) => ({ ...kv, slot: at, atMs: at }))
  expect(coalesceChoices(choices, 1_000).map(({ atMs }) => atMs)).toEqual(
    Array.from({ length: 20 }, (_, at) => 5 * at),
  )
  expect(coalesceChoices(choices, 100)).toEqual(choices)
})
