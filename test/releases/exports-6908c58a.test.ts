import { expect, test } from 'vitest'
import { breakingChangesSince } from './exports/releases.fixture.ts'

test('every export of 6908c58a still exists, and its callers, wrappers and mocks compile', async () => {
  expect(await breakingChangesSince('6908c58a')).toEqual({})
})
