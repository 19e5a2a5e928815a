/** Sagas that are running when the application's code is replaced. */
import { expect, test } from 'vitest'
import type { Step } from '../journal/definition.ts'
import { append, type Service, withService } from './sagas.fixture.ts'

const blocked: Step = { call: () => Promise.reject(new Error('service down')) }
const gate: Step = { call: () => undefined }
const [debit, credit, fee] = [append('debit'), append('credit'), append('fee')]

async function runUntilGate(service: Service, steps: Record<string, Step>): Promise<void> {
  service.deploy(steps)
  void service.run()
  await service.until(async () => (await service.status())?.waitingFor === 'gate: service down')
}

test('[SG5] a running saga keeps its steps when they are reordered and added to', () =>
  withService(async service => {
    await runUntilGate(service, { debit, gate: blocked, credit })
    service.deploy({ credit, gate, fee, debit })
    await service.run()
    expect(await service.ledger()).toEqual(['debit', 'credit'])
  }))

test('[SG5] a retired step runs only in the sagas that already list it', () =>
  withService(async service => {
    await runUntilGate(service, { gate: blocked, debit })
    service.deploy({ debit: { ...debit, retired: true }, gate, fee })
    await Promise.all([service.run(), service.run('new')])
    expect([await service.ledger(), await service.ledger('new')]).toEqual([['debit'], ['fee']])
  }))

test('[SG5] a saga that has not started takes added steps, and one that has is parked if it reads their result', () =>
  withService(async service => {
    await runUntilGate(service, { gate: blocked })
    void service.run('later', { delayMs: 2_000 })
    await service.reaches('running', 'later')
    service.deploy({ tax: { call: () => 19 }, gate: { call: ({ tax }: { tax: number }) => 100 + tax } })
    expect(await service.run('later')).toEqual({ tax: 19, gate: 119 })
    expect((await service.run()).message).toContain(
      'step gate reads the result of tax, which this saga has not run',
    )
    service.deploy({
      tax: { call: () => 19 },
      gate: { call: (args: object) => 100 + { tax: 0, ...args }.tax },
    })
    await service.command('retry')
    expect(await service.run()).toEqual({ gate: 100 })
  }))

test.each([
  ['its step', { debit, gate }],
  ['its type', undefined],
])('[SG5] a saga is parked when %s is removed, and resumes when that is deployed again', (_, steps) =>
  withService(async service => {
    await runUntilGate(service, { debit, gate: blocked, credit })
    service.deploy(() => steps)
    await service.until(() => service.logs.some(line => line.includes('is parked')))
    expect((await service.status())?.waitingFor).toMatch(/does not define this step.*its workers are down/)
    service.deploy({ debit, gate, credit })
    await service.until(() => service.app().wiring.openRuns().length === 0)
    expect(await service.ledger()).toEqual(['debit', 'credit'])
  }),
)
