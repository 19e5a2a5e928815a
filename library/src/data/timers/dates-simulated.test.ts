import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { simulate } from '../../hosts/simulation/simulate.ts'
import { day, Ledger, Plan, plans } from './plans.fixture.ts'

test.each([{ seeds: 5 }, { seeds: 1, replicas: 3 }, { seeds: 2, clients: 1 }])(
  '[WT8, WT11] each month renews once under faults: %o',
  options =>
    simulate(
      { ...plans, ...options, deadlineMs: 120_000 },
      async app => {
        await app.get(Plan, 'a').set(['renew', { cron: '0 9 L * *', timeZone: 'Europe/Berlin' }])
        await sleep(100 * day)
      },
      async app =>
        expect(await app.get(Ledger, 'a').dates()).toEqual([
          '2026-01-31T08',
          '2026-02-28T08',
          '2026-03-31T07',
        ]),
    ),
)
