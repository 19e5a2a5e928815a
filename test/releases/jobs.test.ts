import { test } from 'vitest'
import { expectJobsSurviveDeployment } from './jobs.fixture.ts'

test('[LV2, LV19, JB80, QU1, QU3, QU5] jobs end within their limits and attempts, during an upgrade', () =>
  expectJobsSurviveDeployment({ members: 3 }))
