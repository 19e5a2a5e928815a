import { expect, onTestFinished, test, vi } from 'vitest'
import { Fence } from './fence.ts'
import { askActor } from './gateway/node.ts'
import { nodeWhere } from './gateway.fixture.ts'

test('[ND73] each change of the fence is logged once, and a closure is permanent', () => {
  const log = vi.fn()
  const fence = new Fence(log)
  const reasons = [undefined, 'no lease', 'no lease', undefined]
  const remaining = [...reasons]
  fence.addCondition(() => remaining.shift())
  expect(reasons.map(() => fence.reason)).toEqual(reasons)
  fence.addCondition(() => 'superseded')
  fence.addCondition(() => 'later')
  expect(fence.reason).toBe('superseded')
  expect(log.mock.calls.map(([level]) => level)).toEqual(['error', 'info', 'error'])
})

test('[ND70, ND71] the gateway withholds a response in flight, and sends no further request', async () => {
  const fence = new Fence()
  const ask = vi.fn(async () => ({ outcome: 'answered', result: 'committed' }) as const)
  const request = () => askActor({ ...nodeWhere(ask), fence }, 'session', { deadlineMs: 1_000 }, undefined)
  const inFlight = request()
  fence.addCondition(() => 'superseded')
  expect(await Promise.all([inFlight, request()])).toMatchObject([
    { status: 'unknown' },
    { status: 'unavailable' },
  ])
  expect(ask).toHaveBeenCalledOnce()
})

test('[ND74, HD25] a request waits for the renewal of a lease, which is no error unless it fails', async () => {
  const log = vi.fn()
  const fence = new Fence(log)
  let lease = 'renewing'
  fence.addCondition(() => (lease === 'valid' ? undefined : 'no lease'))
  fence.isRenewing = () => lease === 'renewing'
  const ask = async () => ({ outcome: 'answered', result: 'committed' }) as const
  const request = async (outcome: string) => {
    lease = 'renewing'
    expect(fence.reason).toBe('no lease')
    const response = askActor({ ...nodeWhere(ask), fence }, 'session', { deadlineMs: 600_000 }, undefined)
    await new Promise(setImmediate)
    lease = outcome
    return (await response).status
  }
  expect([await request('valid'), await request('failed')]).toEqual(['answered', 'unavailable'])
  expect(log.mock.calls.map(([level]) => level)).toEqual(['info', 'info', 'info', 'error'])
})

test('[ND74] the wait for a renewal counts against the deadline of the request', async () => {
  const fence = new Fence()
  let isRenewing = true
  fence.isRenewing = () => isRenewing
  const now = vi.spyOn(performance, 'now').mockReturnValue(1_000)
  onTestFinished(() => now.mockRestore())
  const ask = vi.fn(async (..._: unknown[]) => ({ outcome: 'answered', result: 'committed' }) as const)
  const response = askActor({ ...nodeWhere(ask), fence }, 'session', { deadlineMs: 10_000 }, undefined)
  now.mockReturnValue(4_000)
  isRenewing = false
  await response
  expect(ask.mock.calls[0]?.[1]).toEqual({ deadlineMs: 7_000 })
})
