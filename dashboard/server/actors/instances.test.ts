import { expect, test } from 'vitest'
import { instanceIn, scheduledIn } from './instances.view.ts'

test('an actor shows its dates, schedules and pending saga requests', () => {
  const atMs = Date.UTC(2030, 2)
  const schedule = { cron: '@monthly', timeZone: 'UTC', missed: 'all' } as const
  const outbox = [{ type: 'renewals', key: 'a', args: {}, atMs }]
  expect(scheduledIn({ state: {}, dates: { trial: { atMs }, renew: { atMs, schedule } }, outbox })).toEqual([
    'trial: due 2030-03-01T00:00:00.000Z',
    'renew: due 2030-03-01T00:00:00.000Z (@monthly, UTC, missed: all)',
    'saga renewals a: waiting to start',
  ])
})

test('values that are not actor states are not listed', () => {
  const isListed = (value: unknown) => instanceIn({ key: 'a/plans', value, version: 1 }) !== undefined
  expect([{ state: {} }, { level: 3 }, 3, null].map(isListed)).toEqual([true, false, false, false])
})
