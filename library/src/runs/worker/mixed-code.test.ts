/** What a process decides about a saga whose definition it lacks, or has in another version. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { ErasureBlocked } from '../../data/erasure/model/errors.ts'
import type { Step, Steps } from '../journal/definition.ts'
import { Impossible, SagaCommandRejected } from '../journal/errors.ts'
import { runLimits } from '../journal/journal.ts'
import { append, type Service, withService } from './sagas.fixture.ts'

// Simulating the default of one minute would take most of the time of these tests.
const { definitionWaitMs } = runLimits
const waitFor = (ms: number) => void Object.assign(runLimits, { definitionWaitMs: ms })
beforeAll(() => waitFor(1_000))
afterAll(() => waitFor(definitionWaitMs))

const key = 'acme/1'
const hold: Step = { ...append('held'), undo: append('released') }
const lost = () => Promise.reject(new Error('the response was lost'))
const unpaid: Steps = { paid: { wait: 'paid', timeoutMs: 500 } }
const options = { idempotency: { retentionMs: 1_000 }, deadlineMs: 2_000 }
const lines = (service: Service, text: string) => service.logs.filter(line => line.includes(text))

async function failWithoutDefinition(service: Service, hasOnFailure = true): Promise<void> {
  service.restart(0, unpaid, hasOnFailure)
  void service.run(key)
  await service.reaches('waiting', key)
  service.deploy(() => undefined)
  await service.until(() => lines(service, 'failed at step paid').length > 0)
}

test('[SG33] onFailure waits for a definition, beyond the retention period and an erasure', () =>
  withService(async service => {
    await failWithoutDefinition(service)
    await expect(service.app().erase('acme/', { cancelSagas: true })).rejects.toThrow(ErasureBlocked)
    await service.sleep(1_500)
    expect(lines(service, 'failed at step paid')).toHaveLength(1)
    expect((await service.status(key))?.waitingFor).toContain('onFailure')
    expect(service.app().wiring.openRuns()).toMatchObject([{ key, state: 'waiting', isStuck: false }])
    service.deploy(unpaid)
    await service.until(async () => (await service.status(key)) === undefined)
    expect(service.reports).toMatchObject([{ failure: { cause: 'timeout' } }])
    expect(service.app().wiring.openRuns()).toEqual([])
  }, options))

test.each([true, false])('[SG33] a saga of a removed type expires (skip needed: %s)', hasOnFailure =>
  withService(async service => {
    await failWithoutDefinition(service, hasOnFailure)
    await service.sleep(200)
    if (hasOnFailure) await service.command('skip', key)
    await service.sleep(2_500)
    expect(await service.status(key)).toBeUndefined()
  }, options),
)

test.each([true, false])(
  '[SG33] code without onFailure lets other code report first (deployed: %s)',
  isDeployed =>
    withService(async service => {
      service.deploy(unpaid)
      void service.run(key)
      await service.reaches('waiting', key)
      for (const at of service.apps.keys()) service.restart(at, unpaid, false)
      await service.until(() => lines(service, 'failed at step paid').length > 0)
      await service.sleep(200)
      if (isDeployed) service.deploy(unpaid)
      await service.until(async () => (await service.status(key)) === undefined)
      expect(service.reports).toHaveLength(isDeployed ? 1 : 0)
    }, options),
)

async function shipInDoubt(service: Service, ship: Partial<Step>, later: Steps = {}): Promise<void> {
  service.deploy({ hold, ship: { call: lost, backoff: { initialMs: 2_000 }, ...ship } as Step, ...later })
  await service.ledger()
  void service.run(key, { withinMs: 1_000 })
  await service.until(async () => (await service.status(key))?.waitingFor?.includes('was lost'))
}

test.each([
  ['adds', false],
  ['removes', true],
])('[SG21] cancel and the deadline do not apply after a deployment that %s the option', (_, irreversible) =>
  withService(async service => {
    await shipInDoubt(service, { irreversible })
    service.deploy({ hold, ship: { call: () => 1, irreversible: !irreversible } })
    await expect(service.command('cancel', key)).rejects.toThrow(SagaCommandRejected)
    expect(await service.run(key)).toEqual({ ship: 1 })
  }),
)

test('[SG21] erase does not cancel a parked irreversible call', () =>
  withService(async service => {
    await shipInDoubt(service, { irreversible: true, maxAttempts: 1 })
    await expect(service.app().erase('acme/', { cancelSagas: true })).rejects.toThrow(ErasureBlocked)
    expect(await service.ledger(key)).toEqual(['held'])
  }, options))

test('[SG21] a missing definition does not make an irreversible call cancellable', () =>
  withService(async service => {
    await shipInDoubt(service, { irreversible: true })
    service.deploy(() => undefined)
    await service.reaches('parked', key)
    await expect(service.command('cancel', key)).rejects.toThrow(SagaCommandRejected)
  }))

test('[SG32] a worker with the option parks the compensation that a process without it asked for', () =>
  withService(async service => {
    await shipInDoubt(service, {})
    service.deploy(() => undefined)
    await service.reaches('compensating', key)
    service.deploy({ hold, ship: { call: lost, irreversible: true } })
    await service.until(() => service.reports.length > 0)
    expect(service.reports).toMatchObject([{ state: 'parked' }])
    expect(await service.ledger(key)).toEqual(['held'])
    await service.command('retry', key)
    await service.reaches('compensated', key)
  }))

test('[SG32] a retired step that is rejected after an irreversible call refunds nothing', () =>
  withService(async service => {
    const mail = { call: () => Promise.reject(new Impossible('no address')) }
    await shipInDoubt(service, {}, { mail })
    service.deploy({ hold, ship: { call: () => 1, irreversible: true }, mail: { ...mail, retired: true } })
    expect(await service.run(key)).toMatchObject({ name: 'Undone', step: 'mail', pendingSteps: ['hold'] })
    expect(await service.command('skip', key)).toMatchObject({ state: 'compensated' })
    expect(await service.ledger(key)).toEqual(['held'])
  }))
