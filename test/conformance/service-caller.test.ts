/** The shop simulation's check of idempotency retention. */
import { seededRandom } from '@synod/runtime/simulation'
import { expect, test } from 'vitest'
import { type Called, ServiceCaller } from '../simulation/workloads/service-caller.ts'

/** The response `expired` arrives this long after the requested retention has passed. */
function expiredAfter(offsetMs: number, committed?: true) {
  const sim = {
    now: 500,
    nodes: ['n1'],
    ask(
      _node: string,
      _to: string,
      request: { retainMs: number },
      _ms: number,
      done: (response: object) => void,
    ) {
      sim.now += request.retainMs + offsetMs
      done({ outcome: 'answered', result: { status: 'expired', detail: '', committed } })
    },
  }
  const caller = new ServiceCaller({
    sim: sim as never,
    random: seededRandom(1),
    name: 'a',
    reached: () => undefined,
  })
  const results: Called[] = []
  caller.call({ service: 'payment', request: { type: 'create' } }, 1_000, result => results.push(result))
  return results
}

test('a record that expires within its retention is a violation', () => {
  expect(() => expiredAfter(-1)).toThrow('expired 1 ms early')
})

test('a request that a stalled node delays beyond the retention has an unknown outcome', () => {
  expect(expiredAfter(0)).toEqual([{ status: 'unknown' }])
})

test('[EO9] a small result that expires before its key is a violation', () => {
  expect(() => expiredAfter(0, true)).toThrow('expired before its key')
})
