import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { ServiceLoad, Totals } from './load.ts'
import { routes } from './routes.ts'
import { add, zipf } from './workloads.ts'

/** Runs a round against a service that applies each increment `times` times, and then fails with `failure`. */
async function roundWith(times: number, failure?: string) {
  let balance = 0
  const unused = () => Promise.reject(new Error('not part of this workload'))
  const server = createServer(
    routes({
      async add(_, amount) {
        balance += times * amount
        if (failure !== undefined) throw new Error(failure)
        return balance
      },
      read: async () => balance,
      transfer: unused,
      saga: unused,
      isRejection: error => String(error).includes('overloaded'),
    }),
  )
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const urls = [`http://127.0.0.1:${(server.address() as AddressInfo).port}`]
  const load = new ServiceLoad({
    name: 'memory',
    urls,
    pids: [],
    cpuSeconds: () => 0,
    profile: unused,
    stop: unused,
  })
  onTestFinished(async () => {
    await load.close()
    await once(server.close(), 'close')
  })
  const totals = new Totals()
  await load.round({ title: '', callers: 2, target: 1, next: () => add(0) }, 0.01, totals)
  return { load, totals }
}

test.each([
  ['acknowledged writes', 1, undefined],
  ['unknown outcomes with an effect', 1, 'timeout'],
  ['unknown outcomes without an effect', 0, 'timeout'],
])('the final check accepts %s', async (_, times, failure) => {
  const { load } = await roundWith(times, failure)
  await expect(load.verify()).resolves.toBeUndefined()
})

test.each([
  ['lost writes', 0, undefined],
  ['duplicated writes', 2, undefined],
  ['duplicated writes with unknown outcomes', 2, 'timeout'],
  ['rejected writes that took effect', 1, 'overloaded'],
])('the final check detects %s', async (_, times, failure) => {
  const { load } = await roundWith(times, failure)
  await expect(load.verify()).rejects.toThrow(/account 0 has \d+, expected/)
})

test('rejections are counted, and are not part of the rate', async () => {
  const { load, totals } = await roundWith(0, 'overloaded')
  await load.verify()
  expect(totals.measured().rate).toBe(0)
  expect(totals.measured().rejected).toBeGreaterThan(0)
})

test('the Zipf sampler picks each rank in proportion to its weight', () => {
  let step = 0
  const pick = zipf(3, 1, () => (step++ + 0.5) / 11)
  expect(Array.from({ length: 11 }, pick).join('')).toBe('00000011122')
})
