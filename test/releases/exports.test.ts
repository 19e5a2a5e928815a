/** exports/README.md lists the changes that pass. */
import { expect, test } from 'vitest'
import { breakingChangesSince } from './exports/releases.fixture.ts'

test('every export of 759e6106 still exists, and its callers, wrappers and mocks compile', async () => {
  expect(await breakingChangesSince('759e6106')).toEqual({})
})
