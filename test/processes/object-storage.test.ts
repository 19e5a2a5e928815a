/** Backups in a real S3 server, and their encryption, checked with the `age` program. */

import { execFileSync, spawn } from 'node:child_process'
import { randomBytes, randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { afterAll, afterEach, beforeAll, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { SegmentedLog } from '../../cluster/src/backup/archive-log.ts'
import { catalogOf, findRestorePoint, rangesIn } from '../../cluster/src/backup/catalog.ts'
import { readBackup, writeBackup } from '../../cluster/src/backup/file.ts'
import { type Begin, encodeFrame } from '../../cluster/src/backup/format.ts'
import { HeadLog } from '../../cluster/src/backup/head/head-log.ts'
import { BackupFolder } from '../../cluster/src/backup/scheduled/folder.ts'
import { IsolatedFs } from '../../cluster/src/backup/scheduled/isolated-fs.ts'
import { removeBackup, uniqueName } from '../../cluster/src/backup/segments.ts'
import { Bucket } from '../../cluster/src/backup/storage/bucket.ts'
import { readAll } from '../../cluster/src/backup/storage/storage.ts'
import {
  actor,
  type Joined,
  type JoinOptions,
  join as joinCluster,
  workflow,
} from '../../library/src/index.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { applicationFlags } from '../build/programs.ts'
import { ensureServer } from '../server-package.ts'
import { cli, RealCluster, until } from './cluster.fixture.ts'
import { type Fault, type Minio, objectAt, startMinio } from './minio.fixture.ts'

const Counter = actor({ type: 'counters', state: () => ({ count: 0 }), on: { add: state => ++state.count } })
const add = (app: Joined): Promise<number> => app.get(Counter, 'confidential').add()

const root = mkdtempSync(join(tmpdir(), 'synod-buckets-'))
const newPath = (): string => join(root, randomUUID())
const identity = newPath()
let encryption: { recipients: string }
let age: (input: Uint8Array, ...args: string[]) => Buffer
let minio: Minio
let bucket: Bucket
let folder: string

beforeAll(async () => {
  minio = await startMinio()
  const keygen = await ensureServer('age-keygen', 'age')
  const { path } = await ensureServer('age')
  age = (input, ...args) => execFileSync(path, args, { input, maxBuffer: 1 << 28 })
  execFileSync(keygen.path, ['-o', identity], { stdio: 'ignore' })
  encryption = { recipients: String(execFileSync(keygen.path, ['-y', identity])) }
  bucket = new Bucket({ timeoutMs: 60_000, backoffMs: 1 })
})
beforeEach(async () => {
  folder = `${await minio.createBucket()}/eu west/größe+1`
})
afterEach(() => {
  minio.fault = undefined
})
afterAll(async () => {
  bucket.close()
  await minio.stop()
  rmSync(root, { recursive: true })
})

async function start(options: Partial<JoinOptions>): Promise<Joined> {
  const app = await joinCluster({ actors: [Counter], data: newPath(), deadlineMs: 120_000, ...options })
  onTestFinished(() => app.leave())
  return app
}

/** Returns the time of a restore point with all writes so far. A range includes the idle time that the head records (BU105). */
async function nextRestorePoint(): Promise<number> {
  const afterMs = Date.now() + 1_000
  const latest = async (): Promise<number> => Math.max(...(await rangesIn(folder)).map(({ toMs }) => toMs))
  await until('there is a restore point', async () => (await latest()) > afterMs)
  const firstMs = await latest()
  await until('a later one has started', async () => (await latest()) > firstMs)
  const atMs = await latest()
  await until('its second is over', () => Date.now() > atMs)
  return atMs
}

async function* syntheticBackup(mebibytes: number, fields: Partial<Begin> = {}): AsyncGenerator<Uint8Array> {
  const map = { epoch: 1, keyspaces: {}, groups: {} }
  yield encodeFrame({
    type: 'begin',
    format: 1,
    id: 'b',
    cluster: 'shop',
    madeMs: 1_000,
    level: 4,
    map,
    ...fields,
  })
  for (let count = 0; count < mebibytes; count++)
    yield encodeFrame({ type: 'blocks', group: 'kv.0', blocks: randomBytes(1 << 20) })
  yield encodeFrame({ type: 'end', groups: [] })
}

async function unfinishedUploads(file: string): Promise<number> {
  const { Bucket, Key } = objectAt(file)
  return (await minio.client.listMultipartUploads({ Bucket, Prefix: Key })).Uploads?.length ?? 0
}

test('[HD2, BU88] a single process returns on an empty machine, repeatedly, with one configuration', async () => {
  const options = { restore: `${folder}/`, identity, backup: { folder, encryption, momentsMs: 1_000 } }
  const program = join(import.meta.dirname, 'bucket-app.fixture.ts')
  const child = spawn(
    process.execPath,
    [...applicationFlags, program, JSON.stringify({ ...options, data: newPath() })],
    {
      stdio: ['ignore', 'pipe', 'inherit'],
    },
  )
  onTestFinished(() => void child.kill('SIGKILL'))
  let acknowledged = 0
  createInterface(child.stdout).on('line', () => acknowledged++)
  await until('it writes', () => acknowledged > 10)
  const stored = acknowledged
  await nextRestorePoint()
  child.kill('SIGKILL')
  await once(child, 'close')

  const second = await start(options)
  let count = await add(second)
  expect(count).toBeGreaterThan(stored)
  await second.leave()
  for (let round = 0; round < 2; round++) {
    const next = await start({ ...options, backup: { folder, encryption, momentsMs: 3_600_000 } })
    await until('it has a backup', async () => (await rangesIn(folder)).length >= 3 + round)
    expect(await add(next)).toBe(++count)
    await next.leave()
  }
  expect(await add(await start({ restore: folder, identity }))).toBe(count + 1)
  await expect(start({ ...options, identity: undefined })).rejects.toThrow(
    'is encrypted: give its private key',
  )
})

test('[HD11] a replacement that starts too early has the last writes of the old process', async () => {
  const options = { restore: folder, identity, backup: { folder, encryption } }
  const old = await start(options)
  await until('it has a restore point', async () =>
    (await minio.objects(folder)).some(url => /age\.log\/0/.test(url)),
  )
  const { promise: waits, resolve } = Promise.withResolvers<void>()
  const info = (message: string): void => void (message.includes('waiting until') && resolve())
  const replacement = start({ ...options, timeline: 'latest', logger: { ...console, info } })
  await waits
  await add(old)
  await old.leave()
  expect(await add(await replacement)).toBe(2)
})

test('[HD15, HD26] a handover repeats no running step, and the old process keeps serving if a download fails', async () => {
  const calls: string[] = []
  const isAsked = async () =>
    (await new HeadLog(bucket, folder, 'app', console.warn).read()).successor !== undefined
  const Mail = workflow({
    type: 'mails',
    async run(ctx, { to }: { to: string }) {
      await ctx.step(
        'send',
        async () => {
          calls.push(to)
          await until('a replacement has asked', isAsked)
          await nextRestorePoint()
          return to
        },
        { timeoutMs: 120_000 },
      )
    },
  })
  const backup = { folder, encryption, momentsMs: 1_000, handover: true }
  const options = { restore: folder, identity, backup, runs: [Mail], drainMs: 120_000 }
  const old = await start(options)
  await nextRestorePoint()
  await expect(start({ ...options, identity: undefined })).rejects.toThrow('is encrypted')
  expect(await add(old), 'a failed download interrupts nothing').toBe(1)
  const first = Promise.allSettled([old.run(Mail, 'welcome', { to: 'customer' })])
  await until('the step runs', () => calls.length > 0)
  await (await start(options)).run(Mail, 'welcome', { to: 'customer' })
  await first
  // It would end this process if its replacement left first (HD22).
  await old.leave()
  expect(calls).toEqual(['customer'])
})

test('[HD5] a point in time that was left in the configuration is not restored twice', async () => {
  const options = { restore: folder, identity, backup: { folder, encryption, momentsMs: 1_000 } }
  const original = await start(options)
  await add(original)
  const at = new Date(await nextRestorePoint())
  await original.leave()
  const restored = await start({ ...options, at })
  expect(await add(restored)).toBe(2)
  await nextRestorePoint()
  await restored.leave()

  for (const [index, leftover] of [at, at.toISOString(), undefined].entries()) {
    const next = await start({ ...options, at: leftover })
    expect(await add(next)).toBe(3 + index)
    await next.leave()
  }
})

test('[BU88] the restore point of a shutdown is preferred to a full backup of the same second', async () => {
  const file = `${folder}/shop-${uniqueName(0, false)}`
  for (const url of [file, `${folder}/shop-${uniqueName(1_000, false)}`])
    await writeBackup(url, syntheticBackup(0), { encryption: false })
  const log = new SegmentedLog({ storage: bucket, recipients: undefined, spoolOf: String, sizeOf: () => 1 })
  await log.append(await log.start(file), Buffer.alloc(0), { type: 'moment', atMs: 1_000, cuts: {} }, 0)
  expect(await findRestorePoint(folder)).toMatchObject({ file })
})

test('[BU89] retention deletes earlier timelines, except one with writes that a restore left behind', async () => {
  const backup = { folder, encryption, momentsMs: 1_000, everyMs: 2_000, keep: 1 }
  const timelines = async (): Promise<string[]> => [
    ...new Set((await rangesIn(folder)).map(({ timeline }) => timeline)),
  ]
  const original = await start({ backup })
  const manual = newPath()
  await add(original)
  await nextRestorePoint()
  await original.backup(manual)
  await add(original)
  await nextRestorePoint()
  await original.leave()
  const endMs = Date.now() + 1_000
  await until('its last second is over', () => Date.now() > endMs)
  const abandoned = (await rangesIn(folder)).at(-1)?.file
  await (await start({ restore: manual, identity, backup })).leave()
  for (const count of [2, 3]) {
    const previous = (await timelines()).at(-1) ?? ''
    const app = await start({ restore: folder, identity, backup })
    expect(await add(app)).toBe(count)
    await until('the previous timeline is deleted', async () => !(await timelines()).includes(previous))
    await app.leave()
  }
  expect(await timelines()).toEqual(['original', expect.stringMatching(/^restore-/)])
  expect(await minio.objects(folder)).toContain(abandoned)
})

test.for([
  [2_000, false],
  [3_000, true],
] as const)('[BU89] after a fork at 2000, a parent that ends at %i is kept: %s', async ([atMs, isKept]) => {
  const retention = { keep: 1, everyMs: 1_000 }
  const parent = `${folder}/shop-${uniqueName(1_000, false)}`
  const timeline = { id: 'child', parent: 'parent', forkedAtMs: 2_000 }
  await writeBackup(parent, syntheticBackup(0, { clusterId: 'parent', retention }), { encryption: false })
  await writeBackup(
    `${folder}/shop-${uniqueName(9_000, false)}`,
    syntheticBackup(0, { clusterId: 'child', timeline }),
    { encryption: false },
  )
  const backups = new BackupFolder({ folder, ...retention, momentsMs: 1_000 }, new IsolatedFs(), {
    cluster: 'shop',
    writerId: 'n1',
    owner: () => ({
      cluster: 'shop',
      clusterId: 'child',
      timelineId: 'child',
      isRestored: true,
      isUpgraded: false,
    }),
    wallMs: () => 9_000,
    monotonicMs: () => 0,
    log: () => undefined,
  })
  onTestFinished(() => backups.close())
  await backups.scan()
  await backups.log.append(await backups.log.start(parent), Buffer.alloc(0), {
    type: 'moment',
    atMs,
    cuts: {},
  })
  await backups.prune()
  expect((await minio.objects(folder)).includes(parent)).toBe(isKept)
})

test('[BU25] a new process removes what a process that died before its first backup left long ago', async () => {
  const [old, recent] = [`${folder}/app-old.next`, `${folder}/app-recent.next`]
  for (const url of [old, `${old}.log/0000000000`, recent]) await bucket.create(url, Buffer.of(1))
  const list = bucket.list.bind(bucket)
  const backdating = vi.spyOn(Bucket.prototype, 'list').mockImplementation(async (...args) => {
    const { files, folders } = await list(...args)
    return {
      folders,
      files: files.map(file =>
        file.name === 'app-old.next' ? { ...file, mtimeMs: file.mtimeMs - 3_600_000 } : file,
      ),
    }
  })
  onTestFinished(() => backdating.mockRestore())
  await (await start({ backup: { folder, encryption: false } })).leave()
  expect((await minio.objects(folder)).filter(url => /app-(old|recent)/.test(url))).toEqual([recent])
})

test('[BU84] a bucket that cannot be read never counts as empty', async () => {
  const data = newPath()
  const from = (url: string) => start({ data, restore: url, backup: { folder: url, encryption: false } })
  await expect(from('s3://no-such-bucket/app')).rejects.toThrow('check the name of the bucket')
  await expect(start({ data, restore: folder })).rejects.toThrow('has no backup files')
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'wrong-secret')
  const denied = from(folder).finally(() =>
    vi.stubEnv('AWS_SECRET_ACCESS_KEY', minio.env.AWS_SECRET_ACCESS_KEY),
  )
  await expect(denied).rejects.toThrow('check AWS_ACCESS_KEY_ID')
  for (const [fault, message] of [
    ['web-page', 'not an S3 listing'],
    ['reset', 'ECONNRESET'],
  ] as const) {
    minio.fault = () => fault
    await expect(from(folder)).rejects.toThrow(message)
  }
  minio.fault = undefined
  await bucket.create(`${folder}/app-${uniqueName(0, false)}.log/0000000000`, Buffer.of(1))
  await expect(from(folder)).rejects.toThrow('base backup is missing')
  expect(existsSync(join(data, 'node.db'))).toBe(false)
})

test('[BU81] more than 1,000 segments are listed, restored and deleted under throttling', async () => {
  const file = `${folder}/shop-${uniqueName(0, false)}`
  await writeBackup(file, syntheticBackup(0), { encryption: false })
  const log = new SegmentedLog({ storage: bucket, recipients: undefined, spoolOf: String, sizeOf: () => 1 })
  const point = (second: number) => ({ type: 'moment', atMs: second * 1_000, cuts: {} }) as const
  let requests = 0
  minio.fault = () => (++requests % 20 === 0 ? 'throttle' : undefined)
  const first = await log.start(file)
  for (let second = 1, end = first; second <= 1_010; second++)
    end = await log.append(end, Buffer.alloc(0), point(second))
  await expect(log.append(first, Buffer.alloc(0), point(5))).rejects.toThrow('another process has written')
  expect((await log.findEnd(file))?.cursor.segments).toBe(1_010)
  expect((await readBackup(folder)).begin.madeMs).toBe(1_010_000)
  expect((await readBackup(folder, 7_500)).begin.madeMs).toBe(7_000)
  await removeBackup(bucket, file)
  minio.fault = undefined
  expect(await minio.objects(folder)).toEqual([])
})

test.for<Fault>(['throttle', 'reset', 'lose-response'])(
  '[BU83] an upload survives "%s" on each request',
  async fault => {
    let requests = 0
    minio.fault = ({ headers }) => (++requests % 2 === 0 ? undefined : headers.range ? 'cut-response' : fault)
    const { url } = await writeBackup(folder, syntheticBackup(9), { encryption: false })
    expect(await bucket.create(`${folder}/once`, Buffer.of(1))).toBe(true)
    minio.fault = undefined
    expect(await minio.objects(folder)).toEqual([url, `${folder}/once`])
    expect(await catalogOf(folder)).toMatchObject({ ranges: [{ file: url }], errors: [] })
  },
)

test('[BU83] an interrupted multipart upload leaves the previous object, and no parts', async () => {
  const file = `${folder}/shop.synod`
  const { bytes } = await writeBackup(file, syntheticBackup(0), { encryption: false })
  const controller = new AbortController()
  minio.fault = ({ url }) => {
    if (!url?.includes('partNumber=2')) return undefined
    controller.abort()
    return 'reset'
  }
  await expect(
    writeBackup(file, syntheticBackup(20), { signal: controller.signal, encryption }),
  ).rejects.toThrow('aborted')
  expect([await minio.objects(folder), await unfinishedUploads(file)]).toEqual([[file], 0])

  // A writer that is killed leaves its draft for the next one.
  const draft = `${folder}/shop.partial`
  const upload = bucket.write({
    name: () => file,
    draft,
    fill: write => write(Buffer.alloc(9 << 20)),
    check: async () => {},
  })
  await expect(upload).rejects.toThrow(`cannot write ${file}`)
  expect(await unfinishedUploads(file)).toBe(1)
  await removeBackup(bucket, draft)
  expect([await minio.objects(folder), await unfinishedUploads(file)]).toEqual([[file], 0])
  expect(await readAll(bucket.read(file))).toHaveLength(bytes)
})

test('[BU82] two clusters with one name and prefix retain and restore their own backups', async () => {
  // An empty folder is refused once the other cluster has a backup.
  const data = newPath()
  await (await start({ data })).leave()
  const first = newPath()
  await (await start({ data: first })).leave()
  const [daily, frequent] = await Promise.all([
    start({ data: first, backup: { folder, momentsMs: 1_000, encryption: false } }),
    start({ data, backup: { folder, momentsMs: 1_000, everyMs: 2_000, keep: 1, encryption } }),
  ])
  await Promise.all([add(daily), add(frequent), add(frequent)])
  const seen = new Set<string>()
  await until('retention has deleted a backup', async () => {
    const objects = await minio.objects(folder)
    for (const url of objects) if (url.endsWith('.synod.age')) seen.add(url)
    return [...seen].some(backup => !objects.some(url => url.startsWith(backup)))
  })
  await Promise.all([daily.leave(), frequent.leave()])
  const ranges = await rangesIn(folder)
  const timelineOf = (suffix: string) => ranges.find(({ file }) => file.endsWith(suffix))?.timelineId
  expect(await add(await start({ restore: folder, timeline: timelineOf('.synod') }))).toBe(2)
  expect(await add(await start({ restore: folder, timeline: timelineOf('.age'), identity }))).toBe(3)
})

test('[BU90] age decrypts every object into a plain backup, and Synod reads what age encrypts', async () => {
  const app = await start({ backup: { folder, encryption } })
  await until('it has a backup', async () => (await rangesIn(folder)).length > 0)
  await add(app)
  const manual = newPath()
  await app.backup(manual)
  expect(age(readFileSync(manual), '-d', '-i', identity).includes('synod backup')).toBe(true)
  await app.leave()
  const parts: Buffer[] = []
  for (const url of await minio.objects(folder)) {
    if (url.endsWith('.age')) parts.push(age(await readAll(bucket.read(url)), '-d', '-i', identity))
  }
  const [plain, encrypted, uploaded] = [newPath(), newPath(), `${folder}/copy/app.synod`]
  writeFileSync(plain, Buffer.concat(parts))
  writeFileSync(encrypted, age(Buffer.concat(parts), '-e', '-i', identity))
  await bucket.create(uploaded, Buffer.concat(parts))
  for (const restore of [plain, encrypted, uploaded])
    expect(await add(await start({ restore, identity: readFileSync(identity, 'utf8') }))).toBe(2)
})

test('[BU80, BU85] a cluster keeps writing while its bucket hangs, reports it, and is restored from it', async () => {
  const config = newPath()
  const backup = { folder, encryption, momentsMs: 1_000 }
  writeFileSync(config, JSON.stringify({ shop: false, keyspaces: { kv: { shards: 2, groups: 1 } }, backup }))
  const cluster = await RealCluster.start('--config', config, '--real-backups')
  onTestFinished(() => cluster.destroy())
  const put = async (value: number): Promise<void> => {
    const response = await asOwner(`${cluster.url(value)}/kv/kv/key`, { method: 'PUT', body: String(value) })
    expect(response.ok).toBe(true)
  }
  const isFailing = async (): Promise<boolean> => {
    const pages = await Promise.all(cluster.urls.map(async url => (await asOwner(`${url}/metrics`)).text()))
    return pages.some(page => /^synod_backup_failing\S* 1$/m.test(page))
  }
  await put(100)
  const atMs = await nextRestorePoint()
  minio.fault = () => 'hang'
  await expect.poll(isFailing, { interval: 1_000, timeout: 120_000 }).toBe(true)
  for (const value of [101, 102, 103]) await put(value)
  expect((await cluster.cli('status')).stdout).toContain('no complete response within')
  minio.fault = undefined
  await expect.poll(isFailing, { interval: 1_000, timeout: 120_000 }).toBe(false)
  await cluster.signal(await cluster.leaderOf('directory'), 'SIGKILL')
  await nextRestorePoint()
  expect((await cluster.cli('backup', `${folder}/manual`)).stdout).toMatch(
    /^encrypted backup written to s3:.*\.age:/,
  )
  await cluster.killAll()

  const key = ['--identity', identity]
  expect(await cli('backup', '--list', folder, ...key)).toMatchObject({ code: 0, stderr: '' })
  expect(await cli('verify', `${folder}/manual`, ...key)).toMatchObject({ code: 0, stderr: '' })
  expect((await cli('export', folder, '--at', new Date(atMs).toISOString(), ...key)).stdout).toContain(
    '"value":100',
  )
  const restored = await RealCluster.start('--restore', folder, '--nodes', '1', ...key)
  onTestFinished(() => restored.destroy())
  expect(await (await asOwner(`${restored.url(0)}/kv/kv/key`)).json()).toMatchObject({ value: 103 })
})

test('[BU86] an encrypted backup of 512 MiB streams to a bucket and back with a 256 MB heap', async () => {
  const source = (name: string): string =>
    JSON.stringify(new URL(`../../cluster/src/backup/${name}.ts`, import.meta.url))
  const program = `
    import { catalogOf } from ${source('catalog')}
    import { writeBackup } from ${source('file')}
    import { encodeFrame } from ${source('format')}
    const { folder, encryption, identity } = ${JSON.stringify({ folder, encryption, identity })}
    async function* frames() {
      yield encodeFrame({ type: 'begin', format: 1, cluster: 'shop', madeMs: 0, level: 4, map: {} })
      const frame = encodeFrame({ type: 'blocks', group: 'kv.0', blocks: Buffer.alloc(1 << 20) })
      for (let count = 0; count < 512; count++) yield frame
      yield encodeFrame({ type: 'end', groups: [] })
    }
    await writeBackup(folder, frames(), { encryption })
    const { ranges } = await catalogOf(folder, undefined, identity)
    console.log(JSON.stringify({ bytes: ranges[0].bytes, rssBytes: process.resourceUsage().maxRSS * 1024 }))`
  const child = spawn(process.execPath, ['--max-old-space-size=256', '--input-type=module', '-e', program], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const { bytes, rssBytes } = JSON.parse(String(await readAll(child.stdout)))
  expect(bytes).toBeGreaterThan(512 << 20)
  // Buffers are outside the heap.
  expect(rssBytes).toBeLessThan(450 << 20)
})
