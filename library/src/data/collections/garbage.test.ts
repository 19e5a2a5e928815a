import { setImmediate } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { applicationBudget } from '../budget/application-budget.ts'
import { maxFiring } from '../timers/timer-scheduler.ts'
import { GarbageCollector } from './garbage.ts'

test('[CO5] long deletions leave half of the timer slots free', async () => {
  const collector = new GarbageCollector(
    { environment: { nowMs: () => 0 } } as never,
    () => new Promise(() => {}),
    applicationBudget().cleanup,
  )
  let freed = 0
  for (let n = 0; n < maxFiring; n++) void collector.collect(`${n}`, () => true).then(() => freed++)
  await setImmediate()
  expect(freed).toBe(maxFiring / 2)
})
