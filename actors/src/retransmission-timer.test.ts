import { expect, test } from 'vitest'
import {
  type ResponseTimes,
  recordResponse,
  recordTimeout,
  retransmissionMs,
} from './retransmission-timer.ts'

const patience = { firstMs: 100, maxMs: 1_000 }
const waits = (times: ResponseTimes) =>
  [1, 2, 3, 4, 5, 6].map(sends => retransmissionMs(times, 'a', sends, patience))
const after = (answers: readonly number[]) => {
  const times: ResponseTimes = new Map()
  for (const ms of answers) recordResponse(times, 'a', ms, 1)
  return times
}

test('with fast answers, or without any, the wait doubles from the first to the longest', () => {
  const doubling = [100, 200, 400, 800, 1_000, 1_000]
  expect(waits(new Map())).toEqual(doubling)
  expect(waits(after(Array(100).fill(5)))).toEqual(doubling)
})

test('with slow answers, nothing is repeated before an answer can have arrived', () => {
  const [first = 0] = waits(after(Array(100).fill(700)))
  expect(first).toBeGreaterThanOrEqual(700)
  expect(first).toBeLessThan(710)
})

test('irregular answers make the wait longer', () => {
  const [even = 0] = waits(after(Array(100).fill(400)))
  const [uneven = 0] = waits(after(Array.from({ length: 100 }, (_, at) => (at % 2 === 0 ? 200 : 600))))
  expect(uneven).toBeGreaterThan(even + 400)
})

test('the wait has a limit: when all answers are slow, one message may still be lost', () => {
  expect(waits(after(Array(100).fill(60_000)))).toEqual(Array(6).fill(3_000))
})

test('slow answers are forgotten when answers are fast again', () => {
  const slow = Array(20).fill(3_000)
  const quick = Array(60).fill(5)
  expect(waits(after([...slow, ...quick]))[0]).toBe(100)
})

test('each group has its own times', () => {
  const times = after([900, 900, 900])
  expect(retransmissionMs(times, 'b', 1, patience)).toBe(100)
})

test('silence counts as a slow answer: the next request waits longer', () => {
  const times = after(Array(100).fill(20))
  recordTimeout(times, 'a', 5)
  expect(waits(times)[0]).toBe(100)
  for (const ms of [100, 200, 400, 800]) recordTimeout(times, 'a', ms)
  expect(waits(times)[0]).toBeGreaterThan(800)
})

test('lost messages do not lengthen the wait after the next loss', () => {
  const times: ResponseTimes = new Map()
  const first: number[] = []
  // Of every five exchanges one message is lost, and sometimes the repetition too; answers take 5 ms.
  for (let exchange = 0; exchange < 500; exchange++) {
    const lost = exchange % 5 === 0 ? (exchange % 25 === 0 ? 2 : 1) : 0
    first.push(retransmissionMs(times, 'a', 1, patience))
    let ms = 0
    for (let sends = 1; sends <= lost; sends++) {
      ms += retransmissionMs(times, 'a', sends, patience)
      recordTimeout(times, 'a', ms)
    }
    recordResponse(times, 'a', ms + 5, lost + 1)
  }
  expect(first.filter(ms => ms > 1_000)).toEqual([])
  expect(first.filter(ms => ms === 100).length).toBeGreaterThan(350)
})

test('the first answer to a request sent once ends a long silence', () => {
  const times = after(Array(100).fill(5))
  recordTimeout(times, 'a', 60_000)
  recordResponse(times, 'a', 60_100, 9)
  expect(waits(times)[0]).toBe(3_000)
  recordResponse(times, 'a', 5, 1)
  expect(waits(times)[0]).toBe(100)
})
