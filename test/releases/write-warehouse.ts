/** Runs warehouse.ts on a released library, and kills it while it has a saga in each state. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { until } from '../processes/cluster.fixture.ts'
import type { ConfirmedByWarehouse } from './confirmed.ts'
import { Offices, officeOf, warehouseToday } from './offices.ts'
import { type Faults, Provider } from './provider.ts'

const centuryMs = 36_500 * 86_400_000
/** Long enough to kill the processes first, and short enough for a test to wait for. */
const soonMs = 4_000
/** Another process resumes a saga after 30 s without progress. The writer spends most of them, so that tests need not. */
const stalledMs = 25_000

const faults: Faults = {
  compensated: { ship: 'decline' },
  'in-step': { insure: 'hang' },
  'declined-later': { ship: 'hang' },
  'in-compensation': { ship: 'decline', refund: 'hang' },
  retrying: { insure: 'fail' },
  'retrying-compensation': { ship: 'decline', refund: 'fail' },
  overdue: { ship: 'fail' },
}

export async function writeWarehouse(source: string, data: string): Promise<ConfirmedByWarehouse> {
  const program = officeOf(source, warehouseToday)
  const provider = new Provider(faults)
  const app = new Offices(() => program, data, { provider: await provider.listen() })
  const reached = (order: string, action: string): Promise<void> =>
    until(`${order} calls ${action}`, () => provider.actionsOf(order).includes(action))
  try {
    await app.start()
    const once = await writeOnce(app)
    for (const [key, zone] of Object.entries({ idle: 'north', near: 'north', far: 'north', other: 'south' }))
      await app.call(0, '/hire', { key, zone })
    await app.call(1, '/dispatch', { key: 'far', forMs: centuryMs })
    const outcomes: Record<string, unknown> = {}
    for (const [at, key] of ['completed', 'compensated', 'in-compensation'].entries())
      outcomes[key] = await app.call(at, '/run', { key })
    const cutOff = assert.rejects(app.call(0, '/run', { key: 'in-step' }))
    await app.call(1, '/start', { key: 'declined-later' })
    await reached('in-compensation', 'refund')
    await reached('in-step', 'insure')
    await reached('declined-later', 'ship')
    await sleep(stalledMs)

    await app.call(0, '/start', { key: 'retrying' })
    outcomes['retrying-compensation'] = await app.call(1, '/run', { key: 'retrying-compensation' })
    await app.call(2, '/start', { key: 'overdue', withinMs: soonMs })
    await reached('retrying', 'insure')
    await reached('retrying-compensation', 'refund')
    await reached('overdue', 'ship')
    await app.call(0, '/start', { key: 'delayed', delayMs: soonMs })
    await app.call(1, '/start', { key: 'not-due', delayMs: centuryMs })
    await app.call(2, '/dispatch', { key: 'near', forMs: soonMs })
    await app.call(0, '/backup', { file: join(data, 'backup.synod') })
    assert.deepEqual(await app.call(0, '/ledger', { key: 'overdue' }), ['reserved'], 'no timer is due yet')
    await app.stop('SIGKILL')
    await cutOff
    const stalled = provider.calls.filter(({ action, args }) => faults[args.order]?.[action] === 'hang')
    assert.equal(stalled.length, 3, 'no stalled saga has been resumed yet')
    return { once, outcomes, calls: provider.calls }
  } finally {
    await app.stop('SIGKILL')
    provider.close()
  }
}

async function writeOnce(app: Offices): Promise<Record<string, unknown>> {
  const results = { object: { receipt: [7, 'naïve ☃', null] }, 'with/slash': 0, 'no result': undefined }
  const responses: Record<string, unknown> = {}
  for (const [at, [key, result]] of Object.entries(results).entries())
    responses[key] = await app.call(at, '/once', { key, result })
  return responses
}
