import { expect, test } from 'vitest'
import { CallQueue } from './call-queue.ts'

/** One works at a time, for 10 ms. */
function line() {
  let nowMs = 0
  const done: string[] = []
  const own = new CallQueue(() => nowMs, 1)
  const work = (name: string, dueAt: number) =>
    own.run({ dueAt }, async () => {
      done.push(name)
      await undefined
      nowMs += 10
      if (name === 'fails') throw new Error(name)
    })
  return { done, work }
}

test('[AP19] the oldest calls go first, whatever becomes of the others', async () => {
  const { done, work } = line()
  const first = expect(work('fails', 1_000)).rejects.toThrow('fails')
  await Promise.all([first, work('young', 1_002), work('old', 1_001)])
  await work('later', 1_003)
  expect(done).toEqual(['fails', 'old', 'young', 'later'])
})

test('[AP19] work that would end too late does not begin', async () => {
  const { done, work } = line()
  const [, late, last] = [work('a', 1_000), work('b', 11), work('c', 1_000)]
  await expect(late).rejects.toThrow('the call timed out in its queue')
  await last
  expect(done).toEqual(['a', 'c'])
})
