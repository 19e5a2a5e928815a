import { expect, test } from 'vitest'
import {
  clusterVersions,
  featureVersions,
  newestClusterVersion,
  oldestClusterVersion,
} from './cluster-version.ts'

test('[LV1, LV4] a release has two consecutive versions, and gates only the features of its own', () => {
  expect(clusterVersions.map(({ version }) => version)).toEqual([
    oldestClusterVersion,
    oldestClusterVersion + 1,
  ])
  expect(clusterVersions.at(-1)?.version).toBe(newestClusterVersion)
  expect(Object.values(featureVersions).filter(version => version !== newestClusterVersion)).toEqual([])
})
