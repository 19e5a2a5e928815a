import { expect, test } from 'vitest'
import { Retention, type RetentionPorts } from '../../data/idempotency/retention.ts'
import { placeTaker } from './start-order.ts'

const newProcess = () => placeTaker(new Retention({} as RetentionPorts))

test('[QU4] starts that enter no queue do not put a later start behind those of other processes', () => {
  const [busy, other, wallMs] = [newProcess(), newProcess(), 1_800_000_000_000]
  for (let count = 0; count < 50_000; count++) busy()
  const [first, second] = [busy(), busy()]
  const places = [second(wallMs), first(wallMs), other()(wallMs + 1), busy()(wallMs + 2)]
  expect(places.toSorted((a, b) => a - b)).toEqual([places[1], places[0], places[2], places[3]])
  expect(Math.floor((places[1] as number) / 1_000)).toBe(wallMs)
})
