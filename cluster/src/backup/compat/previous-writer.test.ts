import { expect, test } from 'vitest'
import { waitForPreviousWriter } from './previous-writer.ts'

/** The simulated wait from time 0, for a writer with a restore point every ten seconds until `endMs`. */
async function waitMs(endMs: number, end: 'shutdown' | 'crash', skewMs = 0): Promise<number> {
  let nowMs = 0
  await waitForPreviousWriter('s3://backups/app', {
    latestPoint: async () => ({
      atMs: Math.floor(Math.min(nowMs, endMs) / 10_000) * 10_000 + skewMs,
      nextInMs: end === 'shutdown' && nowMs >= endMs ? 0 : 10_000,
    }),
    wallMs: () => nowMs,
    async sleep(ms) {
      nowMs += ms
    },
    log: () => undefined,
  })
  return nowMs
}

test('[HD19] a restore waits only while the previous writer may be running', async () => {
  expect(await waitMs(0, 'shutdown')).toBe(0)
  expect(await waitMs(-20_000, 'crash')).toBe(0)
  expect(await waitMs(0, 'crash')).toBe(14_000)
  expect(await waitMs(0, 'crash', 3_600_000)).toBe(14_000)
  expect(await waitMs(26_000, 'shutdown')).toBe(26_000)
  expect(await waitMs(26_000, 'crash')).toBe(34_000)
  await expect(waitMs(3_600_000, 'crash')).rejects.toThrow('another process still writes')
})
