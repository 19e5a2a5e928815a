import { Unavailable } from '@synod/cluster/client/errors.ts'
import { expect, test, vi } from 'vitest'
import { runStartupCheck } from './startup-check.ts'

test('[AP82] the startup check backs off while the cluster is unavailable, and ends with its host', async () => {
  const delays: number[] = []
  const warn = vi.fn()
  const check = (): Promise<void> => Promise.reject(new Unavailable('no quorum'))
  await runStartupCheck(check, warn, () => delays.length === 8, {
    sleep: async ms => void delays.push(ms),
    random: () => 0,
  })
  expect(delays).toEqual([500, 1_000, 2_000, 4_000, 8_000, 16_000, 30_000, 30_000])
  expect(warn).not.toHaveBeenCalled()
})
