import { expect, test } from 'vitest'
import { IndefiniteError } from './errors.ts'
import { type CallResponse, results } from './responses.ts'
import { type RetryDecision, retryDecision, unknownOutcome } from './retry-decision.ts'

const detail = 'no changes'
const outcome = (status: string) => ({ type: 'transacted', outcome: { status, detail } })
const failed = (status: string) => ({ type: 'failed', status, detail })
const reads = (status: string) => ['read', 'scanned'].map(type => ({ type, status, detail }))
const transient = ['unavailable', 'overloaded'].flatMap(one => [outcome(one), failed(one), ...reads(one)])

const table: [RetryDecision, RetryDecision, object[]][] = [
  [
    'final',
    'final',
    [...['committed', 'refused', 'expired'].map(outcome), ...['ok', 'refused'].flatMap(reads)],
  ],
  ['retry', 'retryInDoubt', [...transient, { type: 'noAnswer', sent: false }]],
  ['retryInDoubt', 'retryInDoubt', [outcome('unknown'), failed('unknown'), { type: 'noAnswer', sent: true }]],
  [
    'final',
    'retryInDoubt',
    [
      failed('invalid'),
      failed('insufficientStorage'),
      outcome('conflictingRequest'),
      { type: 'denied', detail },
    ],
  ],
]
const cases = table.flatMap(([first, inDoubt, all]) =>
  all.map(one => [one as CallResponse, first, inDoubt] as const),
)

test.each(cases)('[CL18] %j: %s, and %s if in doubt', (response, first, inDoubt) => {
  expect([retryDecision(response, false), retryDecision(response, true)]).toEqual([first, inDoubt])
})

test('[CL18] a commit that stays in doubt is indefinite after any response', () => {
  for (const [response] of cases.filter(([, , inDoubt]) => inDoubt !== 'final'))
    expect(() => results(unknownOutcome(response))).toThrow(IndefiniteError)
})
