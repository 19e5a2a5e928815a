import { expect, test } from 'vitest'
import { results } from './responses.ts'

test('an unknown outcome does not repeat that one attempt applied no changes', () => {
  const trouble = 'the transaction timed out; no changes were applied'
  expect(() => results({ type: 'noAnswer', sent: true, trouble })).toThrow(
    'no node responded in time (the transaction timed out); the outcome is unknown',
  )
})
