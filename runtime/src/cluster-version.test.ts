import { expect, test } from 'vitest'
import { type Feature, featureVersions, supports } from './cluster-version.ts'

const addedIn = (version: number) =>
  (Object.keys(featureVersions) as Feature[])
    .filter(one => supports(version, one) && !supports(version - 1, one))
    .join(' ')

test('[LV4] the features of released cluster versions are fixed', () => {
  expect([0, 1, 2, 3].map(addedIn)).toEqual([
    '',
    'storageLimits',
    'clusterId reconfiguration',
    'collections clients fastClaims followerReads founderAddresses fullRetention itemizedMoves libraryRecords readReplicas schedules stateFiles timelines tokens',
  ])
})
