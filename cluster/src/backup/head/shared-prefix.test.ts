import { beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { findRestorePoint } from '../catalog.ts'
import { type Begin, encodeFrame } from '../format.ts'
import { type S3Server, startS3Server } from '../storage/s3-server.fixture.ts'
import { emptyRecord } from './folder-record.ts'
import { BackupPrefix } from './prefix.ts'
import { promote } from './promote.ts'
import { checkRequest, planRestore, type RestorePlan } from './restore-plan.ts'

const url = 's3://backups/app'
const log = vi.fn()
let server: S3Server
beforeEach(async () => {
  log.mockClear()
  server = await startS3Server()
})

function nameOf(sequence: number): string {
  return `app-20200101T00000${sequence}Z-00000000.synod`
}

function store(sequence: number, fields: Partial<Begin>): void {
  const map = { epoch: 1, keyspaces: {}, groups: {} }
  const begin: Begin = {
    type: 'begin',
    format: 1,
    id: '',
    cluster: 'app',
    madeMs: 0,
    map,
    sequence,
    ...fields,
  }
  const frames = [encodeFrame(begin), encodeFrame({ type: 'end', groups: [] })]
  server.objects.set(`app/${nameOf(sequence)}`, Buffer.concat(frames))
}

function open(): BackupPrefix {
  const settings = { folder: url, keep: 1, everyMs: 1_000, momentsMs: 1_000 }
  const prefix = new BackupPrefix({ settings, cluster: 'app', record: emptyRecord, save() {}, log })
  onTestFinished(() => prefix.close())
  return prefix
}

/** The cluster `first` is upgraded in a prefix that has another backup, and stops. */
async function upgradeBeside(other: Partial<Begin>): Promise<void> {
  store(1, { clusterId: 'first', level: 4, madeMs: 9_000 })
  store(2, other)
  const prefix = open()
  const data = { hasPeers: false, mayClaim: true, isLeader: true, requests: [], takeover: undefined }
  prefix.data = () => ({ ...data, timeline: 'first', isEmpty: false })
  await prefix.step()
  await prefix.claim.publish({ file: nameOf(1), segments: 0, atMs: 0, slots: {}, checksums: {} })
  await prefix.release(true)
}

async function restore(timeline?: string): Promise<RestorePlan['source']> {
  const prefix = open()
  const request = { path: url, timeline }
  await checkRequest(prefix, request, false)
  return (await planRestore(prefix, { restore: request, hasPeers: false })).source
}

test('[HD21] if applications shared a prefix before it had a head, a restore needs a timeline', async () => {
  await upgradeBeside({ clusterId: 'second', level: 4 })
  store(2, { clusterId: 'second', level: 5 })
  const keys = [...server.objects.keys()]
  await expect(restore()).rejects.toThrow('several clusters with the same name')
  await expect(findRestorePoint(url)).rejects.toThrow('several clusters with the same name')
  expect([...server.objects.keys()]).toEqual(keys)
  expect(await restore('second')).toMatchObject({ timeline: 'second' })
})

test.each([
  ['a promotion', () => promote(url, 'first', log)],
  ['the deletion of the other backups', () => server.objects.delete(`app/${nameOf(2)}`)],
])('[HD21] %s permits automatic restores again', async (_, resolve) => {
  await upgradeBeside({ clusterId: 'second', level: 4 })
  await resolve()
  expect(await restore()).toBeDefined()
})

test.each<[string, Partial<Begin>, boolean]>([
  ['an empty start', { clusterId: 'empty', level: 5 }, true],
  [
    'a drill from before the head',
    { clusterId: 'drill', level: 4, timeline: { id: 'drill', parent: 'first' } },
    false,
  ],
  ['a cluster with another name', { cluster: 'app-2', clusterId: 'second', level: 4 }, false],
])('[HD21] %s does not block an automatic restore', async (_, other, warns) => {
  await upgradeBeside(other)
  expect(await restore()).toEqual({ path: `${url}/${nameOf(1)}` })
  expect(log.mock.calls).toEqual(warns ? [['warn', expect.stringContaining('timeline, first'), {}]] : [])
})
