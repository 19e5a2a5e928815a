import { expect, test } from 'vitest'
import { breakingChangesSince } from './exports/releases.fixture.ts'

test('every export of 6d6827d0 still exists, with a compatible type', async () => {
  expect(await breakingChangesSince('6d6827d0')).toEqual({})
})
