import { test } from 'vitest'
import { expectUpgradeAndRollback } from './rolling.fixture.ts'

test('[LV1, LV2] Paxos and VR lose no write in a rolling upgrade from 6908c58a and a rollback', () =>
  expectUpgradeAndRollback('6908c58a'))
