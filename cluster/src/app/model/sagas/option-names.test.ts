import { expect, onTestFinished, test, vi } from 'vitest'
import { withService } from '../../sagas/sagas.fixture.ts'
import { saga } from './definition.ts'

test('[AP110] misspelt saga options are reported with the intended name', async () => {
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined)
  onTestFinished(() => warn.mockRestore())
  const call = () => 1
  const steps = {
    a: { call, compensate: { call }, maxAttemps: 1 },
    b: { wait: 'b', undo: { call, bykey: true } },
  }
  saga({ type: 'typos', steps, onError: call } as never)
  await withService(async service => {
    service.deploy({ send: { call } })
    await service.app().transaction(async tx => {
      await tx.run(service.saga(), 'a', {}, { at: 4e12, within: 1 } as never)
      await tx.reschedule(service.saga(), 'a', { at: 5e12, steps: 'send' } as never)
    })
  })
  const expected = {
    onError: 'onFailure',
    compensate: 'undo',
    maxAttemps: 'maxAttempts',
    bykey: 'byKey',
    within: 'withinMs',
    steps: 'step',
  }
  expect(warn.mock.calls.flat()).toEqual(
    Object.entries(expected).map(([given, meant]) =>
      expect.stringMatching(`"${given}"; did you mean \\W?${meant}`),
    ),
  )
})
