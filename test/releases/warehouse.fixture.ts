/** Runs warehouse.ts with the current library on the data of write-warehouse.ts, and checks that all work resumes. */
import { expect, onTestFinished } from 'vitest'
import type { ConfirmedByWarehouse } from './confirmed.ts'
import { Offices, warehouseToday } from './offices.ts'
import { type ExternalCall, Provider } from './provider.ts'

const completed = ['reserved', 'confirmed']
const compensated = ['reserved', 'released']

interface Effects {
  /** The changes to actors, before and after the upgrade. */
  readonly ledger: readonly string[]
  /** The external calls after the upgrade. */
  readonly actions: readonly string[]
}

const expected: Readonly<Record<string, Effects>> = {
  completed: { ledger: completed, actions: [] },
  compensated: { ledger: compensated, actions: [] },
  'in-step': { ledger: completed, actions: ['insure', 'ship'] },
  retrying: { ledger: completed, actions: ['insure', 'ship'] },
  'declined-later': { ledger: compensated, actions: ['ship', 'cancel', 'refund'] },
  'in-compensation': { ledger: compensated, actions: ['refund'] },
  'retrying-compensation': { ledger: compensated, actions: ['refund'] },
  overdue: { ledger: compensated, actions: ['cancel', 'refund'] },
  delayed: { ledger: completed, actions: ['charge', 'insure', 'ship'] },
  'not-due': { ledger: [], actions: [] },
}

/** `restore`: a backup with which the empty folder `data` starts. */
export async function expectWarehouseResumes(
  data: string,
  confirmed: ConfirmedByWarehouse,
  restore?: string,
): Promise<void> {
  const provider = new Provider({ 'declined-later': { ship: 'decline' }, overdue: { ship: 'fail' } })
  const settings = { provider: await provider.listen(), ...(restore !== undefined && { restore }) }
  onTestFinished(() => provider.close())
  const app = new Offices(() => warehouseToday, data, settings)
  onTestFinished(() => app.stop('SIGKILL'))
  await app.start()

  await expectOnceRecords(app, confirmed.once)
  // The sagas must finish before any client repeats its request.
  await expect.poll(() => effectsOf(app, provider)).toEqual(expected)
  await expectOutcomes(app, confirmed.outcomes)
  await expectTimersAndIndex(app)
  await app.verified()
  expect(await effectsOf(app, provider), 'repeated requests have no effect').toEqual(expected)
  for (const call of provider.calls) expect(call).toEqual(releasedCall(call, confirmed.calls))
}

async function effectsOf(app: Offices, provider: Provider): Promise<Record<string, unknown>> {
  const entries = Object.keys(expected).map(async (key, at) => {
    const ledger = await app.call(at, '/ledger', { key })
    // Whether this step is retried before the deadline passes depends on the time that the start takes.
    const actions = provider.actionsOf(key).filter(action => key !== 'overdue' || action !== 'ship')
    return [key, { ledger, actions }] as const
  })
  return Object.fromEntries(await Promise.all(entries))
}

/**
 * The key and arguments that the release gave, or would have given, to this call. The order `compensated` made every kind
 * of call. Steps that had not started count too: a release may have called them just before it was killed.
 */
function releasedCall({ action, args }: ExternalCall, released: readonly ExternalCall[]): unknown {
  const of = (order: string): ExternalCall | undefined =>
    released.find(call => call.action === action && call.args.order === order)
  return of(args.order) ?? JSON.parse(JSON.stringify(of('compensated')).replaceAll('compensated', args.order))
}

async function expectOutcomes(app: Offices, acknowledged: ConfirmedByWarehouse['outcomes']): Promise<void> {
  const success = (order: string): object => ({
    results: {
      reserve: 1,
      charge: `charge of ${order}`,
      insure: `insure of ${order}`,
      ship: `ship of ${order}`,
      confirm: 2,
    },
  })
  const outcomes = {
    ...acknowledged,
    ...Object.fromEntries(['in-step', 'retrying', 'delayed', 'new'].map(order => [order, success(order)])),
    'declined-later': { undoneAt: 'ship', message: 'ship was declined' },
    overdue: { undoneAt: 'ship', message: expect.any(String) },
  }
  for (const [at, [key, outcome]] of Object.entries(outcomes).entries())
    expect(await app.call(at, '/run', { key }), key).toEqual(outcome)
}

async function expectOnceRecords(app: Offices, stored: ConfirmedByWarehouse['once']): Promise<void> {
  const results = { ...stored, new: 'executed now' }
  for (const [at, [key, result]] of Object.entries(results).entries())
    expect(await app.call(at, '/once', { key, result: 'executed now' }), key).toEqual(result)
  expect(await app.call(0, '/ledger', { key: 'once' })).toEqual(Object.keys(results))
}

/** The timer of `near` fires once and returns it to the index. That of `far` is not due. */
async function expectTimersAndIndex(app: Offices): Promise<void> {
  const free = (key: string, zone: string, trips: number): object => ({
    key,
    state: { zone, isBusy: false, trips },
  })
  await expect
    .poll(() => app.call(1, '/free', { zone: 'north' }))
    .toEqual([free('idle', 'north', 0), free('near', 'north', 1)])
  expect(await app.call(2, '/free', { zone: 'south' })).toEqual([free('other', 'south', 0)])
}
