import { expect, test } from 'vitest'
import { maxSamples, ResourceHistory } from './history.ts'

const note = (second: number, attributes = {}, process = 'a') => ({
  ...{ id: '', node: 'n1', actor: '', name: 'second' },
  process,
  attributes,
  atMs: second * 1_000,
})
const seconds = (from: number, to: number, process = 'a') =>
  Array.from({ length: to - from + 1 }, (_, index) => note(from + index, {}, process))
function historyOf(...notes: ReturnType<typeof note>[]) {
  const history = new ResourceHistory()
  history.add(notes)
  return history
}
const periods = (history: ResourceHistory, stepMs = 10_000, toMs = 1e12) =>
  Object.fromEntries(
    history.between('n1', 0, toMs, stepMs).map(({ periodMs, atMs }) => [periodMs / 1_000, atMs / 1_000]),
  )

test.each([10_000, 240_000])('a pause and a quick restart are gaps in steps of %i ms', stepMs => {
  const history = historyOf(...seconds(1, 31), ...seconds(36, 52), ...seconds(53, 70, 'b'))
  expect(periods(history, stepMs)).toEqual({ 1: 31, 36: 52, 53: 70 })
  expect(periods(history, stepMs, 47_000)).toEqual({ 1: 31, 36: 47 })
})

test('a step keeps the worst values', () => {
  const usage = (value: number) => ({ process: { cpuPercent: value, freeBytes: value } })
  const history = historyOf(note(1), note(2, usage(90)), note(3, usage(5)), note(4, usage(20)), note(5))
  expect(history.between('n1', 0, 9_000, 10_000).at(-1)).toMatchObject({ cpuPercent: 90, freeBytes: 5 })
})

test('a stalled commit counts with its age', () => {
  const history = historyOf(note(1), note(2, { node: { commits: { p99Ms: 0 }, commitAgeMs: 7_000 } }))
  expect(history.between('n1', 0, 9_000, 10_000).at(-1)).toMatchObject({ commitMs: 7_000 })
})

test('the history is bounded', () => {
  const history = historyOf(...Array.from({ length: maxSamples + 50 }, (_, index) => note(10 * index)))
  expect(history.between('n1', 0, 1e12, 10_000)).toHaveLength(maxSamples)
})

test('the history continues after the clock is set back', () => {
  expect(periods(historyOf(...seconds(1, 20), ...seconds(3_600, 3_620), ...seconds(40, 60)))).toEqual({
    1: 20,
    40: 60,
  })
})

test('after a rollback, the usage of the newer release is not reported as current', () => {
  const history = historyOf(note(1, { process: { release: '0.7.0' } }), note(2))
  expect(history.usage('n1')).toEqual({ release: '0.7.0' })
  history.add([note(3, {}, 'b')])
  expect(history.usage('n1')).toBeUndefined()
})
