import { test } from 'vitest'
import { expectJobsSurviveFaults } from './faults.fixture.ts'

test('[JB2, JB73, QU1, QU3, QU5] jobs in several groups end within their limits and attempts, under kills, pauses and partitions', () =>
  expectJobsSurviveFaults({ members: 5, replicas: 3 }, [
    ['partition', 'mails', 'crowd in transaction'],
    ['pause', 'payouts', 'own key'],
    ['pause', 'reports', 'lone in transaction'],
    ['kill', 'charges', 'own key'],
    ['kill', 'reports', 'crowd in transaction'],
  ]))
