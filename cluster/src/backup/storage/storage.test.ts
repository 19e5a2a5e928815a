import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { IsolatedFs } from '../scheduled/isolated-fs.ts'
import { Disk, readOnlyDisk } from './disk.ts'
import { partBytes } from './part-size.ts'
import { failure, openBucket, type S3Server, startS3Server } from './s3-server.fixture.ts'
import { BucketError } from './storage.ts'

const [one, two] = [Buffer.from('one'), Buffer.from('two')]
const servers = {
  honours: () => undefined,
  rejects: ({ headers }) => (headers['if-none-match'] ? [501, 'Not Implemented'] : undefined),
  ignores: ({ headers }) => void delete headers['if-none-match'],
} satisfies Record<string, S3Server['intercept']>

test.for(['honours', 'rejects', 'ignores'] as const)(
  '[BU130] an object is created once on a server that %s the condition',
  async kind => {
    const server = await startS3Server()
    server.intercept = servers[kind]
    const bucket = openBucket()
    for (const prober of [bucket, bucket, openBucket()])
      expect(await prober.isCreateAtomic('s3://test/probe')).toBe(kind === 'honours')
    expect(server.requests.map(({ method }) => method)).toEqual(['PUT', 'PUT', 'PUT', 'PUT'])
    expect(await bucket.create('s3://test/a', one)).toBe(true)
    expect(await bucket.create('s3://test/a', two)).toBe(false)
    expect(server.objects.get('a')).toEqual(one)
  },
)

test('[BU130] a rejected condition selects the fallback, which notices a later writer', async () => {
  const server = await startS3Server()
  server.intercept = request => {
    if (server.objects.has('contested')) server.objects.set('contested', two)
    return servers.rejects(request)
  }
  const bucket = openBucket()
  expect(await bucket.create('s3://test/a', one)).toBe(true)
  expect(await bucket.create('s3://test/contested', one)).toBe(false)
})

test('[BU130] a failed probe is repeated, and a passed one rules out the fallback', async () => {
  const server = await startS3Server()
  const bucket = openBucket()
  server.intercept = () => failure(403, 'AccessDenied')
  await expect(bucket.isCreateAtomic('s3://test/probe')).rejects.toThrow(BucketError)
  server.intercept = servers.honours
  expect(await bucket.isCreateAtomic('s3://test/probe')).toBe(true)
  server.intercept = servers.rejects
  await expect(bucket.create('s3://test/a', one)).rejects.toThrow('HTTP 501')
})

test('[BU131] folders and buckets find the first name with a prefix', async () => {
  await startS3Server()
  const path = mkdtempSync(join(tmpdir(), 'synod-storage-'))
  const [disk, bucket] = [new Disk(new IsolatedFs(60_000)), openBucket()]
  onTestFinished(() => {
    disk.close()
    rmSync(path, { recursive: true })
  })
  for (const [writer, reader, folder] of [
    [disk, disk, path],
    [disk, readOnlyDisk, path],
    [bucket, bucket, 's3://test/app'],
  ] as const) {
    for (const name of ['b2', 'a', 'b1']) await writer.create(`${folder}/${name}`, one)
    expect([await reader.firstFile(folder, 'b'), await reader.firstFile(folder, 'c')]).toEqual([
      'b1',
      undefined,
    ])
  }
})

test('[BU133] deleted backups are omitted in few requests, and segments without their base are not', async () => {
  const { objects, deleted, requests } = await startS3Server()
  for (let day = 100; day < 200; day++) deleted.add(`app/${day}.synod.log/0`)
  for (const key of ['120.synod.log/1', '150.synod', '150.synod.log/1']) objects.set(`app/${key}`, one)
  expect((await openBucket().list('s3://test/app')).folders).toEqual(['120.synod.log', '150.synod.log'])
  expect(requests).toHaveLength(4)
})

test.for([
  ['aes', ''],
  ['', 'key'],
  ['AES256', 'key'],
  ['aws:kms', 'two words'],
])('[BU136] SYNOD_S3_SSE=%s with the key "%s" is rejected', async ([algorithm, key]) => {
  await startS3Server()
  vi.stubEnv('SYNOD_S3_SSE', algorithm).stubEnv('SYNOD_S3_SSE_KMS_KEY_ID', key)
  expect(openBucket).toThrow(/^SYNOD_S3_SSE/)
})

test('[BU136] a server that ignores the encryption causes one warning', async () => {
  await startS3Server()
  vi.stubEnv('SYNOD_S3_SSE', 'AES256')
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue()
  onTestFinished(() => warn.mockRestore())
  for (const name of ['a', 'b']) await openBucket().create(`s3://test/${name}`, one)
  expect(warn.mock.calls).toEqual([[expect.stringContaining('did not confirm SYNOD_S3_SSE=AES256')]])
})

test.for([0, 1, 36, 100, 484, 2_000])(
  '[BU137] the parts for an estimate of %i GiB are equal, and suffice',
  gibibytes => {
    const sizes = Array.from(
      { length: 10_000 },
      (_, index) => partBytes(index, gibibytes * 2 ** 30) / 2 ** 30,
    )
    const needed = Math.ceil(Math.max(70, 2 * gibibytes) / Math.min(...sizes))
    expect(needed).toBeLessThanOrEqual(sizes.length)
    expect(new Set(sizes.slice(0, needed)).size).toBe(1)
    expect(sizes.reduce((sum, size) => sum + size)).toBeGreaterThan(485)
  },
)

test('[BU25] the draft keeps changing during a slow part', async () => {
  const server = await startS3Server()
  const bucket = openBucket()
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] })
  onTestFinished(() => void vi.useRealTimers())
  server.intercept = ({ query }) => {
    if (query.get('partNumber') === '1' && bucket.isUploading) vi.advanceTimersByTime(180_000)
    return undefined
  }
  await bucket.write({
    name: () => 's3://test/a',
    draft: 's3://test/a.partial',
    fill: write => write(Buffer.alloc(partBytes(0) + 1)),
    check: async () => undefined,
  })
  const methods = server.requests.filter(({ key }) => key === 'a.partial').map(({ method }) => method)
  expect(methods).toEqual(['PUT', 'PUT', 'PUT', 'PUT', 'PUT', 'DELETE'])
  expect(bucket.isUploading).toBe(false)
})

test('[BU84] a wrong clock does not cause retries of a failed condition', async () => {
  const { requests } = await startS3Server()
  const bucket = openBucket()
  let nowMs = Date.now() + 600_000
  const clock = vi.spyOn(Date, 'now').mockImplementation(() => nowMs++)
  onTestFinished(() => clock.mockRestore())
  await bucket.create('s3://test/a', one)
  expect([await bucket.create('s3://test/a', two), requests.length]).toEqual([false, 3])
})
