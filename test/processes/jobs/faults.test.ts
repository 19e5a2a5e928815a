import { test } from 'vitest'
import { expectJobsSurviveFaults } from './faults.fixture.ts'

test('[JB2, QU1, QU3, QU5] jobs end within their limits and attempts, under kills, pauses and partitions', () =>
  expectJobsSurviveFaults({ members: 3 }, [
    ['kill', 'charges'],
    ['kill', 'reports'],
    ['pause', 'mails'],
    ['pause', 'payouts'],
    ['partition', 'charges'],
    ['partition', 'reports'],
  ]))
