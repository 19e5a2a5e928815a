import { newestClusterVersion } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import { restoredVersion } from './restore.ts'

const takeover = { prefix: 'hash', requests: [] }

test.each([
  [3, 8],
  [7, 8],
  [8, 8],
  [newestClusterVersion, newestClusterVersion],
  [undefined, newestClusterVersion],
])('[BU106] in a bucket, a backup of version %s is restored at version %i', (level, expected) => {
  const begin = level === undefined ? {} : { level }
  expect(restoredVersion(begin, takeover)).toBe(expected)
  expect(restoredVersion(begin, { ...takeover, isDrill: true })).toBe(newestClusterVersion)
  expect(restoredVersion(begin, undefined)).toBe(newestClusterVersion)
})
