import { expect, onTestFinished, test, vi } from 'vitest'
import { QueueDrains } from './queue-drains.ts'

test('a drain outlasts its request, and a queue has one drain at a time', async () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const drains = new QueueDrains(vi.fn())
  const { promise, resolve } = Promise.withResolvers<{ cancelled: number }>()
  const id = drains.start('mail', () => promise)
  const early = drains.status(id)
  await vi.runAllTimersAsync()
  expect(await early).toEqual({ id })
  expect(() => drains.start('mail', () => promise)).toThrow('already being drained')
  const late = drains.status(id)
  resolve({ cancelled: 7 })
  expect(await late).toEqual({ id, cancelled: 7 })
})

test('a failure is logged and reported, and only recent outcomes are kept', async () => {
  const log = vi.fn()
  const drains = new QueueDrains(log)
  const id = drains.start('mail', () => Promise.reject(new Error('no leader')))
  await expect(drains.status(id)).rejects.toThrow('no leader')
  expect(log).toHaveBeenCalledWith('warn', expect.any(String), { queue: 'mail', error: 'Error: no leader' })
  for (let count = 0; count < 100; count++)
    await drains.status(drains.start('mail', async () => ({ cancelled: 0 })))
  await expect(drains.status(id)).rejects.toMatchObject({ status: 404 })
})
