import { expect, test } from 'vitest'
import { cases, exemptions } from './cases.fixture.ts'
import { storageMessages } from './messages.ts'

test('each storage error message has a case in cases.fixture.ts that executes its remedy', () => {
  const uncovered = storageMessages()
  const parts = [...cases.flatMap(({ says }) => says), ...Object.values(exemptions).flat()]
  const matches = (part: string): string[] => uncovered.filter(message => message.includes(part))
  expect
    .soft(
      parts.filter(part => matches(part).length === 0),
      'outdated cases',
    )
    .toEqual([])
  // A part covers one message, so that a short one cannot hide a new message. The most specific parts choose first.
  for (const part of parts.toSorted((a, b) => matches(a).length - matches(b).length)) {
    const [message] = matches(part)
    if (message !== undefined) uncovered.splice(uncovered.indexOf(message), 1)
  }
  expect(uncovered).toEqual([])
})
