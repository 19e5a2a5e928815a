import { expect, test } from 'vitest'
import { ClaimPolicy } from './claim-policy.ts'

/** Whether each of these writes, 30 ms apart, must claim its key. */
function claims(versions: number[]) {
  let nowMs = 0
  const paces = new ClaimPolicy(() => nowMs)
  return versions.map(version => {
    nowMs += 30
    return paces.mustClaim([{ op: 'put', keyspace: 'kv', key: 'a', value: 1, version }])
  })
}

test('[CL13] creating a key does not count as a change, unless the key was changed before', () => {
  expect(claims([0, 1, 2, 3])).toEqual([false, false, false, true])
  expect(claims([1, 0, 2])).toEqual([false, false, true])
})
