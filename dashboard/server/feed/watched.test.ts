import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { z } from 'zod'
import { patched, type Value } from '../../shared/merge-patch.ts'
import type { Sources } from '../views/view.ts'
import { Unreadable, view } from '../views/view.ts'
import { Turns } from './turns.ts'
import { type News, Watched } from './watched.ts'

const sources = {} as Sources
let answers: (Value | Error)[]
let reads: number
const counted = view({
  query: z.strictObject({}),
  everyMs: 250,
  async read() {
    reads += 1
    const answer = answers.length > 1 ? answers.shift() : answers[0]
    if (answer instanceof Error) throw answer
    return answer as object
  },
})

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
  reads = 0
})
// Other files run in the same process.
afterEach(() => vi.useRealTimers())

class Page {
  readonly news: News[] = []
  isSlow = false
  tell(news: News): boolean {
    if (this.isSlow) return false
    this.news.push(news)
    return true
  }
  get value(): Value | undefined {
    return this.news.reduce<Value | undefined>((value, news) => {
      if ('value' in news) return news.value
      return 'patch' in news ? patched(value ?? {}, news.patch) : value
    }, undefined)
  }
}

test('a value, then numbered changes that lead to the last value', async () => {
  answers = [{ a: 1, b: { c: 2 } }, { a: 1, b: { c: 3 } }, { a: 1, b: { c: 3 } }, { a: 4 }]
  const page = new Page()
  new Watched(counted, {}, sources, new Turns(1)).add(page)
  await vi.advanceTimersByTimeAsync(1_000)
  expect(page.news).toEqual([
    { number: 1, value: { a: 1, b: { c: 2 } } },
    { number: 2, patch: { b: { c: 3 } } },
    { number: 3, patch: { a: 4, b: null } },
  ])
  expect(page.value).toEqual({ a: 4 })
})

test('pages share the reads, which end with the last page', async () => {
  answers = [{ a: 1 }]
  const watched = new Watched(counted, {}, sources, new Turns(1))
  const [one, other] = [new Page(), new Page()]
  watched.add(one)
  await vi.advanceTimersByTimeAsync(300)
  watched.add(other)
  expect(other.value).toEqual({ a: 1 })
  await vi.advanceTimersByTimeAsync(600)
  expect(reads).toBe(4)
  watched.delete(one)
  watched.delete(other)
  await vi.advanceTimersByTimeAsync(5_000)
  expect(reads).toBe(4)
})

test('a view that cannot be read says why, and comes back with a whole value', async () => {
  answers = [{ a: 1 }, new Unreadable(503, 'no node answers'), { a: 1 }]
  const page = new Page()
  new Watched(counted, {}, sources, new Turns(1)).add(page)
  await vi.advanceTimersByTimeAsync(600)
  expect(page.news).toEqual([
    { number: 1, value: { a: 1 } },
    { number: 2, problem: 'no node answers' },
    { number: 3, value: { a: 1 } },
  ])
})

test('a slow page misses changes, and gets the whole value later', async () => {
  answers = [{ a: 1 }, { a: 2 }, { a: 3 }, { a: 4 }]
  const page = new Page()
  new Watched(counted, {}, sources, new Turns(1)).add(page)
  await vi.advanceTimersByTimeAsync(10)
  page.isSlow = true
  await vi.advanceTimersByTimeAsync(300)
  page.isSlow = false
  await vi.advanceTimersByTimeAsync(300)
  expect(page.news).toEqual([
    { number: 1, value: { a: 1 } },
    { number: 3, value: { a: 3 } },
  ])
})

test('of many queries one after the other, only the first and the last are read', async () => {
  const ends: (() => void)[] = []
  const read: number[] = []
  const slow = view({
    query: z.strictObject({ at: z.number() }),
    async read({ at }) {
      read.push(at)
      await new Promise<void>(resolve => ends.push(resolve))
      return { at }
    },
  })
  const [page, turns] = [new Page(), new Turns(1)]
  for (const at of [1, 2, 3, 4]) {
    const watched = new Watched(slow, { at }, sources, turns)
    watched.add(page)
    await vi.advanceTimersByTimeAsync(30)
    if (at < 4) watched.delete(page)
  }
  ends[0]?.()
  await vi.advanceTimersByTimeAsync(10)
  ends[1]?.()
  await vi.advanceTimersByTimeAsync(10)
  expect(read).toEqual([1, 4])
  expect(page.value).toEqual({ at: 4 })
})

test('an old moment is read again only now and then', async () => {
  answers = [new Unreadable(503, 'no node answers'), { a: 1 }, { a: 2 }]
  const page = new Page()
  new Watched(counted, { at: Date.now() - 60_000 }, sources, new Turns(1)).add(page)
  await vi.advanceTimersByTimeAsync(29_000)
  expect([reads, page.value]).toEqual([2, { a: 1 }])
  await vi.advanceTimersByTimeAsync(2_000)
  expect([reads, page.value]).toEqual([3, { a: 2 }])
})
