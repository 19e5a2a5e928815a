/** Versioning, server-side encryption and proxies, with a real MinIO. */
import { execFile } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { request } from 'node:http'
import { createServer } from 'node:https'
import { promisify } from 'node:util'
import { afterAll, afterEach, beforeAll, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { catalogOf, NoBackups } from '../../cluster/src/backup/catalog.ts'
import { writeBackup } from '../../cluster/src/backup/file.ts'
import { encodeFrame } from '../../cluster/src/backup/format.ts'
import { removeBackup, segmentFile, uniqueName } from '../../cluster/src/backup/segments.ts'
import { startProxy } from '../../cluster/src/backup/storage/proxy.fixture.ts'
import { listen, openBucket } from '../../cluster/src/backup/storage/s3-server.fixture.ts'
import { openssl, temporaryFolder, writeTlsFiles } from '../../cluster/src/config/tls.fixture.ts'
import { join } from '../../library/src/index.ts'
import { ensureNode, nodeVersions } from '../node-versions.ts'
import { root } from './cluster.fixture.ts'
import { type Minio, objectAt, startMinio } from './minio.fixture.ts'

const bytes = Buffer.from('data')
let minio: Minio
let folder: string

beforeAll(async () => {
  minio = await startMinio()
})
beforeEach(async () => {
  folder = `${await minio.createBucket()}/eu (west)/größe+1`
})
afterEach(() => {
  minio.fault = undefined
})
afterAll(() => minio.stop())

function setVariable(name: string, value: string | undefined): void {
  vi.stubEnv(name, value)
  onTestFinished(() => void vi.stubEnv(name, undefined))
}

async function* backupOf(mebibytes: number, estimatedBytes = 0): AsyncGenerator<Uint8Array> {
  const map = { epoch: 1, keyspaces: {}, groups: {} }
  yield encodeFrame({
    type: 'begin',
    format: 1,
    id: 'b',
    cluster: 'shop',
    madeMs: 1_000,
    level: 4,
    map,
    estimatedBytes,
  })
  for (let count = 0; count < mebibytes; count++)
    yield encodeFrame({ type: 'blocks', group: 'kv.0', blocks: randomBytes(1 << 20) })
  yield encodeFrame({ type: 'end', groups: [] })
}

test('[BU130, BU131] MinIO passes the probe, and lists the first name', async () => {
  const bucket = openBucket()
  expect(await bucket.isCreateAtomic(`${folder}/probe`)).toBe(true)
  for (const name of ['b1', 'b2', 'b3']) await bucket.create(`${folder}/${name}`, bytes)
  expect([await bucket.firstFile(folder, 'b'), await bucket.firstFile(folder, 'z')]).toEqual([
    'b1',
    undefined,
  ])
})

test('[BU133] in a versioned bucket, only segments that exist are reported without their base', async () => {
  const { Bucket } = objectAt(folder)
  await minio.client.putBucketVersioning({ Bucket, VersioningConfiguration: { Status: 'Enabled' } })
  const bucket = openBucket()
  const backups = Array.from(
    { length: 12 },
    (_, index) => `${folder}/shop-${uniqueName(index * 1_000, false)}`,
  )
  for (const backup of backups) {
    for (const file of [backup, segmentFile(backup, 0)]) await bucket.create(file, bytes)
    await removeBackup(bucket, backup)
  }
  await expect(catalogOf(folder)).rejects.toThrow(NoBackups)
  const orphan = backups[5] as string
  await bucket.create(segmentFile(orphan, 1), bytes)
  await writeBackup(backups[8] as string, backupOf(0), { encryption: false })
  expect((await catalogOf(folder)).errors).toEqual([expect.stringContaining(orphan)])
  let requests = 0
  minio.fault = () => void requests++
  await bucket.list(folder)
  minio.fault = undefined
  expect(requests).toBeLessThanOrEqual(4)
})

test.for([
  ['AES256', undefined],
  ['aws:kms', 'backups'],
])('[BU136] every object is encrypted with %s', async ([algorithm, key]) => {
  setVariable('SYNOD_S3_SSE', algorithm)
  setVariable('SYNOD_S3_SSE_KMS_KEY_ID', key)
  await writeBackup(`${folder}/multipart.synod`, backupOf(9), { encryption: false })
  await writeBackup(`${folder}/small.synod`, backupOf(0), { encryption: false })
  const bucket = openBucket()
  expect(await bucket.isCreateAtomic(`${folder}/probe`)).toBe(true)
  await bucket.create(`${folder}/segment`, bytes)
  await bucket.touch(`${folder}/empty`)
  const objects = await minio.objects(folder)
  expect(objects).toHaveLength(5)
  for (const url of objects) {
    const { ServerSideEncryption, SSEKMSKeyId } = await minio.client.headObject(objectAt(url))
    expect([ServerSideEncryption, SSEKMSKeyId?.split(':').at(-1)]).toEqual([algorithm, key])
  }
})

test('[BU136] an invalid setting stops join, and an unknown key stores nothing', async () => {
  setVariable('SYNOD_S3_SSE', 'true')
  await expect(
    join({ actors: [], data: temporaryFolder(), backup: { folder, encryption: false } }),
  ).rejects.toThrow('SYNOD_S3_SSE must be')
  setVariable('SYNOD_S3_SSE', 'aws:kms')
  setVariable('SYNOD_S3_SSE_KMS_KEY_ID', 'unknown')
  await expect(openBucket().create(`${folder}/a`, bytes)).rejects.toThrow('SYNOD_S3_SSE_KMS_KEY_ID')
  expect(await minio.objects(folder)).toEqual([])
})

test('[BU137] the estimate in a backup sets the size of its parts', async () => {
  const mebibytes: number[] = []
  minio.fault = ({ url, headers }) => {
    if (url?.includes('partNumber')) mebibytes.push(Number(headers['content-length']) / 2 ** 20)
    return undefined
  }
  await writeBackup(folder, backupOf(21, 40 * 2 ** 30), { encryption: false })
  expect(mebibytes).toEqual([10, 10, expect.closeTo(1)])
})

const client = `
import dns from 'node:dns'
import { Bucket } from './cluster/src/backup/storage/bucket.ts'
dns.lookup = (_name, _options, callback) => setImmediate(callback, new Error('only the proxy knows this host'))
const [bucket, folder] = [new Bucket(), process.argv[1]]
const fill = write => write(Buffer.alloc(9_000_000))
await bucket.write({ name: () => folder + '/a', draft: folder + '/a.partial', fill, check() {} })
let size = 0
for await (const piece of bucket.read(folder + '/a')) size += piece.length
console.log(size, (await bucket.list(folder)).files.length)
bucket.close()`

test.for([nodeVersions.oldest, process.versions.node, nodeVersions.newest])(
  '[BU134] signed requests pass through a proxy on Node %s',
  async version => {
    const node = version === process.versions.node ? process.execPath : await ensureNode(version)
    const { hostname, port } = new URL(minio.env.AWS_ENDPOINT_URL as string)
    const certificate = openssl('s3', { names: 'DNS:s3.test' })
    const terminator = createServer(certificate, (incoming, response) => {
      const { method, url: path, headers } = incoming
      incoming.pipe(
        request({ hostname, port, method, path, headers }, result =>
          result.pipe(response.writeHead(result.statusCode ?? 502, result.headers)),
        ),
      )
    })
    const { address } = await startProxy()
    const { caFile } = writeTlsFiles({ ca: certificate.cert })
    for (const variables of [
      { AWS_ENDPOINT_URL: `http://s3.test:${port}`, http_proxy: address },
      {
        AWS_ENDPOINT_URL: `https://s3.test:${await listen(terminator)}`,
        HTTPS_PROXY: address,
        AWS_CA_BUNDLE: caFile,
      },
    ]) {
      const options = { cwd: root, env: { ...minio.env, ...variables } }
      const { stdout } = await promisify(execFile)(
        node,
        ['--input-type=module', '-e', client, folder],
        options,
      )
      expect(stdout).toBe('9000000 1\n')
    }
  },
)
