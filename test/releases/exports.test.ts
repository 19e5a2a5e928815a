/** Since 0.3.0, exports can only be extended. There are no exemptions: exports/README.md lists the changes that pass. */
import { expect, test } from 'vitest'
import { breakingChangesSince } from './exports/releases.fixture.ts'

test.each(['686c67cb'] as const)('every export of %s still exists, with a compatible type', async release => {
  expect(await breakingChangesSince(release)).toEqual({})
})
