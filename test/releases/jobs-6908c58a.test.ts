import { test } from 'vitest'
import { expectJobsSurviveDeployment } from './jobs.fixture.ts'

test('[LV2, QU1, QU3, QU5] jobs end within their limits and attempts, during an upgrade from 6908c58a', () =>
  expectJobsSurviveDeployment('6908c58a', { members: 3 }))
