import { expect, onTestFinished, test, vi } from 'vitest'
import { actor } from '../actors/definition.ts'
import { codeDigest } from './stability.ts'

function digestsIn(timeZone: string) {
  vi.stubEnv('TZ', timeZone)
  const Order = actor({
    type: 'orders',
    state: () => ({ atMs: 0, name: '' }),
    index: {
      time: order => order.atMs,
      day: order => new Date(order.atMs).getDate(),
      half: order => order.name.localeCompare('m'),
    },
    on: {},
  })
  return ['time', 'day', 'half'].map(index => codeDigest(Order, index))
}

test('[OQ23] a member in another time zone has other code only if the function may depend on it', () => {
  onTestFinished(() => void vi.unstubAllEnvs())
  const [utc, tokyo] = [digestsIn('UTC'), digestsIn('Asia/Tokyo')]
  expect(utc.map((digest, at) => digest === tokyo[at])).toEqual([true, false, false])
})
