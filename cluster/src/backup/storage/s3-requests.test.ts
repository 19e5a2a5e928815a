import { beforeEach, expect, test, vi } from 'vitest'
import { S3Requests } from './s3-requests.ts'
import { startS3Server } from './s3-server.fixture.ts'

const partBytes = 8 << 20
const hangMs = 1e9
let requests: S3Requests

beforeEach(async () => {
  await startS3Server()
  requests = new S3Requests({ timeoutMs: 10_000, backoffMs: 0 })
  await requests.run('load', 's3://test/a', 0, async () => undefined)
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
  return () => {
    vi.useRealTimers()
    requests.close()
  }
})

/** Each attempt takes `durationMs` of virtual time. Returns the number of attempts. */
function upload(bytes: number, durationMs: number): Promise<number> {
  let attempts = 0
  return requests.run('write', 's3://test/a', bytes, async () => {
    vi.advanceTimersByTime(durationMs)
    return ++attempts
  })
}

test('[BU132] at 20 kB/s, only the first part is sent twice', async () => {
  for (const attempts of [2, 1, 1]) {
    await upload(100, 1)
    expect(await upload(partBytes, partBytes / 20)).toBe(attempts)
  }
})

test('[BU132] at 2 kB/s, the second request succeeds', async () => {
  await expect(upload(partBytes, partBytes / 2)).rejects.toThrow('no complete response')
  expect(await upload(partBytes, partBytes / 2)).toBe(1)
})

test('[BU132] the timeout is short again after a fast upload or an outage', async () => {
  await upload(partBytes, partBytes / 20)
  await upload(partBytes, 1_000)
  expect(await upload(partBytes, partBytes / 20)).toBe(2)
  await expect(upload(0, hangMs)).rejects.toThrow('within 10 s')
  expect(await upload(partBytes, partBytes / 20)).toBe(2)
})

test('[BU132] a download continues while data arrives', async () => {
  await requests.run('read', 's3://test/a', 0, async (_s3, _object, { abortSignal }, onProgress) => {
    for (let piece = 0; piece < 10; piece++) {
      vi.advanceTimersByTime(9_000)
      onProgress()
    }
    expect(abortSignal.aborted).toBe(false)
  })
})
