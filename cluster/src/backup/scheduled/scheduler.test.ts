import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ShardMap } from '@synod/actors'
import { Budget } from '@synod/runtime/protocol'
import { generateX25519Identity, identityToRecipient } from 'age-encryption'
import { afterAll, afterEach, beforeEach, expect, test } from 'vitest'
import type { BackupSettings } from '../../config/config.ts'
import { readBackup } from '../file.ts'
import { type Begin, encodeFrame } from '../format.ts'
import { IsolatedFs } from './isolated-fs.ts'
import { BackupScheduler, type HeadPorts } from './scheduler.ts'

const hourMs = 3_600_000
const fs = new IsolatedFs()
let root: string
let folder: string
let wallMs: number
let monotonicMs: number
let leader: string
let map: ShardMap
let clusterVersion: number
let availableBytes: number
let failure: Error | undefined
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'synod-scheduler-'))
  folder = join(root, 'backups')
  mkdirSync(folder)
  wallMs = Date.parse('2020-12-24T07:00:00Z')
  monotonicMs = 0
  leader = 'n1'
  map = { epoch: 1, keyspaces: {}, groups: {} }
  clusterVersion = 2
  availableBytes = Number.POSITIVE_INFINITY
  failure = undefined
})
afterEach(() => rmSync(root, { recursive: true }))
afterAll(() => fs.close())

function backupOf(fields: Partial<Begin>) {
  const begin: Begin = { type: 'begin', format: 1, id: 'b', cluster: 'shop', madeMs: wallMs, map, ...fields }
  return Buffer.concat([encodeFrame(begin), encodeFrame({ type: 'end', groups: [] })])
}

function start(
  settings: Partial<BackupSettings> = {},
  { node = 'n1', isUpgraded = false } = {},
  head?: HeadPorts,
) {
  const asker = {
    ask: () => Promise.reject(new Error('there are no groups')),
    outside: { nowMs: () => monotonicMs, sleep: async () => {}, unique: () => 'a' },
  }
  async function* pieces(sequence = 0) {
    if (failure) throw failure
    yield backupOf({ clusterId: 'own', sequence, level: clusterVersion })
  }
  return new BackupScheduler(
    { folder, everyMs: hourMs, keep: 2, momentsMs: 0, ...settings },
    {
      source: {
        cluster: async () => ({ asker, map, clusterVersion }),
        begin: async sequence => pieces(sequence),
      },
      cluster: 'shop',
      writerId: node,
      head,
      dataDisk: { folder: root, budget: new Budget({ diskBytes: () => availableBytes }) },
      owner: () => ({
        cluster: 'shop',
        clusterId: 'own',
        timelineId: undefined,
        isRestored: false,
        isUpgraded,
      }),
      isLeader: () => leader === node,
      wallMs: () => wallMs,
      monotonicMs: () => monotonicMs,
      log: () => undefined,
    },
    fs,
  )
}

/** Advances both clocks by each step, and lets the scheduler settle. */
async function advance(scheduler: BackupScheduler, ...stepsMs: number[]) {
  for (const ms of stepsMs) {
    wallMs += ms
    monotonicMs += ms
    for (let tick = 0; tick < 3; tick++) await Promise.all([scheduler.tick(), scheduler.tick()])
  }
}
const names = () => readdirSync(folder).sort()
const nameAt = (hour: string) => `shop-20201224T${hour}0000Z.synod`

test('[BU7, BU13] only the leader writes backups, and it retains the last ones', async () => {
  await advance(start({}, { node: 'n2' }), 0)
  expect(names()).toEqual([])
  const scheduler = start()
  await advance(scheduler, 0, hourMs - 1, 1, hourMs, hourMs)
  expect(names()).toEqual(['09', '10'].map(nameAt))
  expect(scheduler.status()).toMatchObject({
    file: join(folder, nameAt('10')),
    atMs: wallMs,
    everyMs: hourMs,
  })
})

test('[BU7] a failed backup is reported, leaves no file, and is retried with backoff', async () => {
  const scheduler = start({ keep: 1 })
  await advance(scheduler, 0)
  failure = Object.assign(new Error('the disk is full'), { code: 'ENOSPC' })
  await advance(scheduler, hourMs, 1_000, 1_000, 1_000, 1_000)
  expect(scheduler.status().problem).toContain('the disk is full')
  expect([scheduler.failures, names()]).toEqual([2, [nameAt('07')]])
  failure = undefined
  await advance(scheduler, 60_000)
  expect(scheduler.status()).not.toHaveProperty('problem')
})

test('[BU47] backups and restore points stop at the budget of the data disk, say so, and resume', async () => {
  const scheduler = start({ momentsMs: 1_000 })
  await advance(scheduler, 0, 1_000)
  const sizes = () => names().map(name => statSync(join(folder, name)).size)
  const before = sizes()
  availableBytes = 0
  await advance(scheduler, 1_000)
  expect(scheduler.status().problem).toMatch(/^restore points have stopped.*free some space/)
  await advance(scheduler, hourMs)
  expect(scheduler.status().problem).toMatch(/^the last backup failed.*free some space/)
  expect(sizes()).toEqual(before)
  availableBytes = 1e6
  await advance(scheduler, 60_000)
  expect(scheduler.status()).not.toHaveProperty('problem')
  expect(names()).toHaveLength(2)
})

test.for([false, true])('[BU20] files of others are never touched (upgraded: %s)', async isUpgraded => {
  const others = {
    'shop-eu-20201224T000000Z.synod': backupOf({ cluster: 'shop-eu' }),
    'shop-manual.synod': backupOf({ clusterId: 'own' }),
    [nameAt('01')]: backupOf({ cluster: 'shop-eu' }),
    [nameAt('02')]: backupOf({ clusterId: 'own', timeline: { id: 'drill' } }),
    [nameAt('03')]: backupOf({ map: { ...map, id: 'a drill without a cluster ID' } }),
    [nameAt('04')]: Buffer.from('not a backup'),
    [nameAt('07')]: backupOf({ clusterId: 'same name, same second' }),
  }
  for (const [name, bytes] of Object.entries(others)) writeFileSync(join(folder, name), bytes)
  writeFileSync(join(folder, nameAt('05')), backupOf({}))
  await advance(start({ keep: 1, momentsMs: 1_000 }, { isUpgraded }), 0, 2 * hourMs, hourMs)
  for (const [name, bytes] of Object.entries(others)) expect(readFileSync(join(folder, name))).toEqual(bytes)
  expect(names().filter(name => !(name in others))).toEqual((isUpgraded ? ['10'] : ['05', '10']).map(nameAt))
})

test('[BU20] a node that joined after the upgrade also expires the files from before it', async () => {
  writeFileSync(join(folder, nameAt('05')), backupOf({}))
  writeFileSync(join(folder, nameAt('06')), backupOf({ clusterId: 'own', sequence: 1, isUpgraded: true }))
  await advance(start(), 0)
  expect(names()).toEqual(['06', '07'].map(nameAt))
})

test('[BU20] a corrupt backup supersedes nothing', async () => {
  const scheduler = start()
  await advance(scheduler, 0, hourMs)
  const file = join(folder, nameAt('08'))
  truncateSync(file, statSync(file).size - 1)
  await advance(scheduler, hourMs)
  expect(names()).toEqual(['07', '08', '09'].map(nameAt))
  await advance(scheduler, hourMs, hourMs)
  expect(names()).toEqual(['10', '11'].map(nameAt))
})

test('[BU21, BU22] restore points survive many layout changes, and their files a clock jump', async () => {
  const scheduler = start({ momentsMs: 1_000 })
  for (let count = 0; count < 12; count++) {
    if (count === 11) clusterVersion = 3
    else map = { ...map, keyspaces: { [`tenant${count}`]: { partition: 'hash', shards: [] } } }
    await advance(scheduler, 1_000, 1_000)
    expect(scheduler.status().atMs).toBe(wallMs)
  }
  wallMs += 10_000 * hourMs
  await advance(scheduler, 1_000)
  expect(names()).toHaveLength(13)
  wallMs -= 10_000 * hourMs
  await advance(scheduler, 1_000, 1_000, 1_000)
  expect(scheduler.status().atMs).toBe(wallMs)
  await advance(scheduler, hourMs, hourMs)
  expect(names()).toEqual(Array(2).fill(expect.stringContaining('20201224')))
})

test('[BU22] repeated interruptions are rate limited and reported, and restore points resume', async () => {
  const scheduler = start({ momentsMs: 1_000 })
  await advance(scheduler, 0)
  for (let count = 0; count < 12; count++) {
    const { file = '' } = scheduler.status()
    writeFileSync(file, Buffer.alloc(64, 255), { flag: 'a' })
    await advance(scheduler, 1_000, 1_000)
  }
  expect(scheduler.status().problem).toContain('interrupted 8 times')
  await advance(scheduler, hourMs / 8, 1_000)
  expect(scheduler.status().atMs).toBe(wallMs)
  expect(scheduler.status()).not.toHaveProperty('problem')
})

test('[BU9] the next leader continues in the same file', async () => {
  const next = start({ momentsMs: 1_000 }, { node: 'n2' })
  await advance(next, 0)
  await advance(start({ momentsMs: 1_000 }), 0)
  leader = 'n2'
  await advance(next, 5_000)
  expect([next.status().atMs, names()]).toEqual([wallMs, [nameAt('07')]])
})

test('[BU24] a folder that is missing, at startup or later, is reported until it returns', async () => {
  const link = join(root, 'link')
  const share = join(root, 'share')
  symlinkSync(share, link)
  const scheduler = start({ folder: link, momentsMs: 1_000 })
  for (let round = 0; round < 2; round++) {
    await advance(scheduler, 1_000)
    expect(scheduler.status().problem).toContain('ENOENT')
    renameSync(folder, share)
    await advance(scheduler, 5_000)
    expect(scheduler.status().atMs).toBe(wallMs)
    expect(scheduler.status()).not.toHaveProperty('problem')
    renameSync(share, folder)
  }
})

test('[BU25] abandoned temporary files are removed, but not one that grows', async () => {
  const [own, growing] = [`${nameAt('01')}.n2.partial`, `${nameAt('02')}.n1.partial`]
  const foreign = 'shop-eu-20201224T000000Z.synod.partial'
  for (const name of [own, growing, foreign, `${nameAt('03')}.partial`, 'shop-n3.next'])
    writeFileSync(join(folder, name), '')
  const scheduler = start({}, { node: 'n2' })
  await advance(scheduler, 0)
  expect(names()).toHaveLength(4)
  writeFileSync(join(folder, growing), 'more')
  await advance(scheduler, hourMs)
  expect(names()).toEqual([growing, foreign])
})

const identity = await generateX25519Identity()
const encrypted = { momentsMs: 1_000, encryption: { recipients: await identityToRecipient(identity) } }
const backups = () => names().filter(name => /\.synod(\.age)?$/.test(name))
const restoredMs = async (atMs?: number) =>
  (await readBackup(folder, atMs, undefined, { identity })).begin.madeMs

test('[BU92] nodes without a private key continue, verify and expire encrypted backups', async () => {
  await advance(start(encrypted), 0)
  leader = 'n2'
  const next = start(encrypted, { node: 'n2' })
  await advance(next, 5_000)
  expect([await restoredMs(), backups().length]).toEqual([wallMs, 1])
  await advance(next, hourMs)
  writeFileSync(next.status().file ?? '', 'corrupt', { flag: 'a' })
  await advance(next, hourMs)
  expect(backups()).toHaveLength(3)
  await advance(next, hourMs, hourMs)
  expect(backups()).toHaveLength(2)
  expect(names()).toEqual(backups().flatMap(name => [name, `${name}.log`]))
})

test.for(['missing', 'corrupt'])(
  '[BU81, BU16] a %s segment never yields an older state silently',
  async damage => {
    const scheduler = start(encrypted)
    await advance(scheduler, 0, 1_000, 1_000, 1_000)
    const log = `${scheduler.status().file}.log`
    const segment = join(log, readdirSync(log).sort().at(-3) ?? '')
    if (damage === 'missing') rmSync(segment)
    else truncateSync(segment, statSync(segment).size - 1)
    await expect(restoredMs()).rejects.toThrow(new RegExp(`is ${damage}.*add --at`, 's'))
    await expect(restoredMs(wallMs)).rejects.toThrow(`is ${damage}`)
    await expect(restoredMs(wallMs - 1_000)).rejects.toThrow(`is ${damage}`)
    expect(await restoredMs(wallMs - 2_000)).toBe(wallMs - 2_000)
  },
)

test('[BU93] other recipients start a new backup, and a lost setting writes nothing', async () => {
  await advance(start({ momentsMs: 1_000 }), 0)
  const plain = readFileSync(join(folder, nameAt('07')))
  const recipients = await identityToRecipient(await generateX25519Identity())
  await advance(start({ ...encrypted, encryption: { recipients } }), 1_000)
  await advance(start(encrypted), 1_000)
  expect([await restoredMs(), backups().length]).toEqual([wallMs, 3])
  expect(readFileSync(join(folder, nameAt('07')))).toEqual(plain)
  const before = names()
  const forgetful = start({ momentsMs: 1_000 })
  await advance(forgetful, hourMs)
  expect([forgetful.status().problem, names()]).toEqual([
    expect.stringContaining('no backup.encryption'),
    before,
  ])
  await advance(start({ encryption: false }), 0)
  expect(backups().at(-1)).toMatch(/T080002Z\.synod$/)
})

test('[BU103] a deleted segment causes one full backup within five minutes', async () => {
  let current: ReturnType<HeadPorts['currentBackup']>
  const scheduler = start(
    {},
    {},
    {
      currentBackup: () => current,
      mayWrite: () => true,
      mayDelete: () => true,
      publish: async () => true,
      confirmIdle: () => false,
      problem: () => undefined,
    },
  )
  await advance(scheduler, 0)
  const { file = '' } = scheduler.status()
  mkdirSync(`${file}.log`)
  writeFileSync(`${file}.log/0000000000`, '')
  current = { file, segments: 1, isOwn: true }
  await advance(scheduler, 300_000)
  expect([scheduler.status().file, scheduler.failures]).toEqual([file, 0])
  rmSync(`${file}.log`, { recursive: true })
  await advance(scheduler, 300_000, 1_000, 1_000)
  expect([readdirSync(folder).length, scheduler.failures]).toEqual([2, 1])
})
