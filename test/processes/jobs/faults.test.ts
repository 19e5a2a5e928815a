import { test } from 'vitest'
import { expectJobsSurviveFaults } from './faults.fixture.ts'

test('[JB2, JB73, QU1, QU3, QU5] jobs end within their limits and attempts, under kills, pauses and partitions', () =>
  expectJobsSurviveFaults({ members: 3 }, [
    ['kill', 'charges', 'chosen'],
    ['kill', 'reports', 'generated'],
    ['kill', 'mails', 'chosen'],
    ['pause', 'mails', 'generated'],
    ['pause', 'payouts', 'generated'],
    ['partition', 'charges', 'generated'],
    ['partition', 'reports', 'generated'],
    ['partition', 'reports', 'chosen'],
  ]))
