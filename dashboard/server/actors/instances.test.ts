import { expect, test } from 'vitest'
import { instanceOf, scheduledIn } from './instances.view.ts'

test('an actor shows its dates, schedules and pending saga requests', () => {
  const dueAt = Date.UTC(2030, 2)
  const schedule = { cron: '@monthly', timeZone: 'UTC', missed: 'all' } as const
  const timers = [
    { name: 'trial', dueAt },
    { name: 'renew', dueAt, schedule },
  ]
  expect(scheduledIn({ timers, pendingSagas: [{ type: 'renewals', key: 'a' }] })).toEqual([
    'trial: due 2030-03-01T00:00:00.000Z',
    'renew: due 2030-03-01T00:00:00.000Z (@monthly, UTC, missed: all)',
    'run renewals a: waiting to start',
  ])
})

test('a delay has the time of its group and is not among the dates', () => {
  const timers = [{ name: 'remind', dueAt: Date.UTC(2030, 2), dueClockMs: 9_000 }]
  const actor = { type: 'plans', key: 'a', version: 1, timers, collections: [], pendingSagas: [] }
  expect(instanceOf(actor)).toMatchObject({ timers: { remind: 9_000 }, scheduled: [] })
})
