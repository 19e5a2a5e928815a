import { test } from 'vitest'
import { expectJobsSurviveFaults } from './faults.fixture.ts'

test('[JB2, JB73, JB83, JB84, QU1, QU3, QU5] jobs end within their limits and attempts, under kills, pauses and partitions', () =>
  expectJobsSurviveFaults({ members: 3 }, [
    ['kill', 'charges', 'own key'],
    ['kill', 'reports', 'crowd in transaction'],
    ['kill', 'mails', 'delay'],
    ['pause', 'mails', 'crowd in transaction'],
    ['pause', 'payouts', 'lone in transaction'],
    ['pause', 'digests', 'delay'],
    ['partition', 'charges', 'lone in transaction'],
    ['partition', 'reports', 'crowd in transaction'],
    ['partition', 'reports', 'own key'],
  ]))
