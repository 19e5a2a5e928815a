import { describe, expect, test } from 'vitest'
import { count, type Figure, meetsFloor, ratio, ratioRange } from './figure.ts'
import { Latencies } from './latencies.ts'
import { meanOf } from './mean.ts'

const ours = { rate: 900 }
const peer = { name: 'peer', rate: 1_000 }

describe('the result of a bench', () => {
  test.each<[string, Figure, boolean | undefined]>([
    ['no floor', { what: '', ours, peer }, undefined],
    ['a rate that is reached', { what: '', ours, floor: { rate: 900 } }, true],
    ['a rate that is not', { what: '', ours, floor: { rate: 901 } }, false],
    ['a ratio that is not reached', { what: '', ours, peer, floor: { ratio: 1 } }, false],
    ['a ratio that is', { what: '', ours, peer, floor: { ratio: 0.9 } }, true],
    ['a ratio to a peer that is not here', { what: '', ours, floor: { ratio: 1 } }, undefined],
  ])('is held against its floor: %s', (_, figure, met) => {
    expect(meetsFloor(figure)).toBe(met)
  })

  test('has a ratio only if there is a peer', () => {
    expect(ratio({ what: '', ours, peer })).toBe(0.9)
    expect(ratio({ what: '', ours })).toBeUndefined()
  })

  test('has the range of the ratios of single rounds, if both sides ran the same rounds', () => {
    const rangeOf = (own: number[], other: number[]) =>
      ratioRange({ what: '', ours: { ...ours, roundRates: own }, peer: { ...peer, roundRates: other } })
    expect(rangeOf([100, 300, 200], [100, 100, 400])).toEqual([0.5, 3])
    expect(rangeOf([100], [100])).toBeUndefined()
    expect(rangeOf([100, 300], [100, 100, 400])).toBeUndefined()
    expect(ratioRange({ what: '', ours, peer })).toBeUndefined()
  })

  test('is printed in short form', () => {
    expect([count(9_412.4), count(1_763_000)]).toEqual(['9,412', '1.76 M'])
  })
})

test('percentiles are at most a thousandth too high, however many values there are', () => {
  const latencies = new Latencies()
  for (let ms = 100_000; ms >= 1; ms--) latencies.add(ms)
  const { rate, p50Ms = 0, p99Ms = 0 } = latencies.measured(10)
  expect(rate).toBe(10_000)
  expect(p50Ms / 50_000).toBeCloseTo(1.0005, 3)
  expect(p99Ms / 99_000).toBeCloseTo(1.0005, 3)
})

test('turns are combined by their mean, and a value that one of them lacks stays missing', () => {
  const turn = { rate: 100, p50Ms: 2, p99Ms: 10, serverCpuUs: 50, loadCpuUs: 5 }
  const other = { rate: 200, p50Ms: 4, p99Ms: 30, serverCpuUs: undefined, loadCpuUs: 7 }
  expect(meanOf([turn, other])).toEqual({
    rate: 150,
    rejected: 0,
    p50Ms: 3,
    p99Ms: 20,
    serverCpuUs: undefined,
    loadCpuUs: 6,
  })
})
