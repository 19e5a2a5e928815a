import { expect, test } from 'vitest'
import { checkTraces } from './trace-truth.fixture.ts'

test('traces under faults agree with the simulator', {
  timeout: 600_000,
}, async () => {
  const seen = new Set<unknown>()
  for (const suite of ['shop', 'transactions', 'two-logs']) {
    for (let seed = 1; seed <= 20; seed++) {
      const { traces, falsehoods } = await checkTraces(suite, seed)
      expect.soft(falsehoods, `${suite}, seed ${seed}`).toEqual([])
      for (const { name, events, attributes } of traces.flat()) {
        seen.add(name).add(String(attributes['synod.cause']).split(':')[0])
        for (const event of events) seen.add(event.name)
      }
    }
  }
  const cases = [
    'no quorum',
    'node exited',
    'leader elected',
    'recover slot',
    'wait for a leader',
    'background work',
  ]
  expect(cases.filter(name => !seen.has(name))).toEqual([])
})
