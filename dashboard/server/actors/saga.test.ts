import { decodeJournal, runStatusOf } from '@synod/cli/edge'
import { expect, test } from 'vitest'
import { runSummaryIn, type SagaView, sagaView } from './saga.ts'

function sagaIn(type: string, key: string, state: object): SagaView | undefined {
  const journal = decodeJournal(state)
  return journal && sagaView(runStatusOf(type, key, journal))
}

const legacy = {
  args: { dish: 'pizza' },
  done: [{ step: 'packet', result: null }],
  next: 'card',
  isLate: false,
  isIdle: false,
  isAsked: false,
  reason: null,
  undo: [],
  trouble: null,
}

test('a journal in the old format shows its steps and its last error', () => {
  const trouble = { step: 'card', message: 'timeout', sinceMs: 0, times: 3 }
  expect(sagaIn('orders', '7', { ...legacy, trouble })).toMatchObject({
    summary: 'retrying at card: timeout',
    steps: [
      { state: 'done', result: 'null' },
      { state: 'inDoubt', error: 'timeout' },
    ],
    commands: ['retry', 'cancel'],
  })
  expect(runSummaryIn('orders', '7', { ...legacy, trouble })).toBe('retrying at card: timeout')
  const reason = { step: 'card', message: 'declined' }
  expect(sagaIn('orders', '7', { ...legacy, next: '', reason })).toMatchObject({
    summary: 'failed: declined',
    commands: ['restart'],
  })
})

test('a parked compensation can be retried or skipped', () => {
  const steps = [
    { name: 'card', kind: 'call', undo: 'call', state: 'done', parked: 'error', error: 'frozen' },
  ]
  const failure = { step: 'ship', message: 'unknown address', cause: 'rejected' }
  expect(sagaIn('orders', '7', { $saga: { args: {}, steps, failure, lease: null } })).toMatchObject({
    summary: 'parked at compensation of card: frozen',
    commands: ['retry', 'skip'],
  })
})

test('a once record is completed in both formats, and shows that its result has expired', () => {
  for (const state of [
    { ...legacy, next: '', done: [{ step: '', result: 5 }] },
    { isExpired: false, result: 5 },
  ]) {
    expect(runSummaryIn('synod.once', 'a', state)).toBe('completed')
  }
  expect(runSummaryIn('synod.once', 'a', { isExpired: true })).toContain('expired')
})

test.each([null, 5, { isExpired: true }, { $saga: 'text' }])('the state %j is not a saga', state => {
  expect(runSummaryIn('rooms', 'a', state)).toBeUndefined()
})
