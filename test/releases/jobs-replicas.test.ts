import { test } from 'vitest'
import { expectJobsSurviveDeployment } from './jobs.fixture.ts'

test('[LV2, QU1, QU3, QU5] jobs in several groups end within their limits and attempts, during an upgrade from 759e6106', () =>
  expectJobsSurviveDeployment('759e6106', { members: 3, replicas: 3 }))
