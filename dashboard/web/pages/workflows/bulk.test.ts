import { expect, test } from 'vitest'
import { appliesTo, type Bulk, type BulkProgress, type Run, runBulk } from './bulk.ts'

const failure = { step: 'send', message: 'no', cause: 'rejected' }
const failed: Run = { type: 'mails', key: '1', state: 'compensated', isChild: false, failure }
const runs = [
  ...Array<Run>(30).fill(failed),
  { ...failed, isChild: true },
  { ...failed, failure: { ...failure, cause: 'cancelled' } },
]

async function outcomeOf(overrides: Partial<Bulk>): Promise<BulkProgress | undefined> {
  const reports: BulkProgress[] = []
  await runBulk({
    signal: new AbortController().signal,
    page: async after => (after === undefined ? { runs: [], next: 'x' } : { runs }),
    applies: run => appliesTo('restart', run, false),
    send: async () => undefined,
    report: progress => reports.push(progress),
    ...overrides,
  })
  return reports.at(-1)
}

test('a bulk restart continues after an empty page, and omits children and cancelled runs', async () => {
  expect(await outcomeOf({})).toEqual({ accepted: 30, omitted: 2, errors: [], state: 'finished' })
})

test('it stops on request, after 20 errors, and if a page cannot be read', async () => {
  const stop = new AbortController()
  const fail = () => Promise.reject(new Error('no leader'))
  expect(await outcomeOf({ signal: stop.signal, send: async () => stop.abort() })).toMatchObject({
    accepted: 4,
    state: 'stopped',
  })
  expect(await outcomeOf({ send: fail })).toMatchObject({
    errors: Array(20).fill('mails 1: no leader'),
    state: 'stopped',
  })
  expect(await outcomeOf({ page: fail })).toMatchObject({ errors: ['no leader'], state: 'stopped' })
})
