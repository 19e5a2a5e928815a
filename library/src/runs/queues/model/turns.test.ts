import { expect, test } from 'vitest'
import { storedSizeOf } from '../../../data/model/values/tags.ts'
import { afterTurn, type Contender, nextInTurn, type Turns } from './turns.ts'

const stepIn = (lane: string, isRetry: boolean): Contender => ({ lane, isRetry, priority: '100' })

test('[QU20] the first attempts of another lane do not give every slot of a lane to its retries', () => {
  const [first, retry] = [stepIn('mails', false), stepIn('mails', true)]
  const turns = afterTurn(afterTurn(undefined, retry), stepIn('digests', false))
  expect(nextInTurn(turns, first, retry)).toBe(first)
  expect(nextInTurn(turns, stepIn('digests', false), retry)).toBe(retry)
})

test('[QU20] the turns of many lanes stay small, and keep the latest', () => {
  let turns: Turns | undefined
  for (let lane = 0; lane < 500; lane++) turns = afterTurn(turns, stepIn(String(lane).padEnd(100), true))
  expect(storedSizeOf(turns)).toBeLessThan(5_000)
  expect(turns?.retried.slice(0, 2)).toEqual(['', '499'.padEnd(100)])
})
