import { expect, test } from 'vitest'
import type { SagaStep } from '../../../server/actors/saga.ts'
import { barsOf, undoBarsOf } from './bars.ts'

const queue = { name: 'mail', since: 1 }
const attempts = [
  { startedAt: 2, endedAt: 3 },
  { startedAt: 5, endedAt: 6 },
]

test.each<[Partial<SagaStep>, string]>([
  [{}, ''],
  [{ state: 'pending', queue }, 'queued 1-9'],
  [{ queue, attempts, failedAttempts: 1 }, 'queued 1-2, failed attempt 2-3, attempt 5-6'],
  [{ queue, attempts, failedAttempts: 7 }, 'failed attempt 2-3, attempt 5-6'],
  [{ state: 'inDoubt', attempts, failedAttempts: 2 }, 'failed attempt 2-3, failed attempt 5-6'],
  [{ state: 'compensated', attempts, failedAttempts: 1 }, 'failed attempt 2-3, attempt 5-6'],
  [{ state: 'waiting', kind: 'wait', attempts: [{ startedAt: 10 }] }, 'wait 10-10'],
  [{ state: 'compensated', undoAttempts: attempts }, 'failed attempt 2-3, compensation 5-6'],
  [{ state: 'skipped', undoAttempts: attempts }, 'failed attempt 2-3, failed attempt 5-6'],
  [{ undoAttempts: [{ startedAt: 7 }] }, 'compensation 7-9'],
])('the step %j has the bars "%s"', (fields, expected) => {
  const step: SagaStep = { name: 'send', state: 'done', failedAttempts: 0, isParked: false, ...fields }
  const bars = [...barsOf(step, 9), ...undoBarsOf(step, 9)]
  expect(bars.map(({ kind, fromMs, toMs }) => `${kind} ${fromMs}-${toMs}`).join(', ')).toBe(expected)
})
