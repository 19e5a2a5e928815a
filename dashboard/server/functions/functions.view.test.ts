import { expect, test } from 'vitest'
import { functionsView } from './functions.view.ts'

function report(coveredMs: number, calls: number, message?: string, atMs = 0) {
  const totals = { calls, errors: 0, retries: 0, totalMs: calls, rowsRead: 50 * calls, rowsReturned: calls }
  const lastError = message === undefined ? undefined : { name: 'Error', message, atMs }
  const functions = [{ kind: 'query' as const, name: 'top', ...totals, durations: { 40: calls }, lastError }]
  return { answer: { coveredMs, functions } }
}

test('[FC7] a client that has moved to a restarted member is not counted twice', () => {
  const { functions, missing, coveredMs } = functionsView([
    ['n1', report(60_000, 500, 'later', 2)],
    ['n2', report(10_000, 100, 'earlier', 1)],
  ])
  expect(coveredMs).toBe(60_000)
  expect(functions['query top']).toMatchObject({
    calls: 600,
    perSecond: 10,
    readRatio: 50,
    lastError: { message: 'later' },
  })
  expect(missing).toEqual({ n2: 'started during this period' })
})

test('[FC7] the view names dead members', () => {
  const { functions, missing } = functionsView([
    ['n1', report(60_000, 60)],
    ['n2', { problem: 'is not responding' }],
  ])
  expect(functions['query top']?.perSecond).toBe(1)
  expect(missing).toEqual({ n2: 'is not responding' })
  expect(functionsView([['n1', { problem: 'is not responding' }]])).toMatchObject({
    coveredMs: 0,
    functions: {},
  })
})
