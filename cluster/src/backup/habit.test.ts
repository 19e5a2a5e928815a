import { mkdtempSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ShardMap } from '@synod/actors'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { Failure } from '../process/failure.ts'
import { type Begin, backupFormat, encodeFrame } from './format.ts'
import { BackupHabit, type HabitPorts } from './habit.ts'

const hourMs = 3_600_000
const map: ShardMap = { id: 'first', epoch: 1, keyspaces: {}, groups: {} }
const begin: Begin = { type: 'begin', format: backupFormat, id: 'b', cluster: 'shop', madeMs: 0, map }

let folder: string
let nowMs: number
let leads: boolean
let pieces: () => Uint8Array[]
let habit: BackupHabit
let ports: HabitPorts
/** Of the map. With another one, nothing can go on. */
let id: string
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'synod-habit-'))
  nowMs = Date.parse('2026-12-24T07:52:00Z')
  leads = true
  pieces = () => [encodeFrame(begin), encodeFrame({ type: 'end', groups: [] })]
  id = 'first'
  const asker = {
    ask: () => Promise.reject(new Error('there are no groups')),
    outside: { nowMs: () => nowMs, sleep: () => Promise.resolve(), unique: () => 'a' },
  }
  const source = {
    cluster: async () => ({ asker, map: { ...map, id } }),
    async begin() {
      return (async function* () {
        yield* pieces()
      })()
    },
  }
  ports = {
    source,
    cluster: 'shop',
    node: 'n1',
    leads: () => leads,
    nowMs: () => nowMs,
    log: () => undefined,
  }
  habit = new BackupHabit({ folder, everyMs: hourMs, keep: 2, momentsMs: 0 }, ports)
})
afterEach(() => {
  habit.stop()
  rmSync(folder, { recursive: true })
})

test('[BU7] the leader writes a backup when the last one is too old, and keeps the last ones', async () => {
  expect(habit.told()).toEqual({ everyMs: hourMs })
  for (let hour = 0; hour < 4; hour++) {
    await Promise.all([habit.look(), habit.look()])
    nowMs += hourMs - 1
    await habit.look()
    nowMs += 1
  }
  expect(readdirSync(folder)).toEqual(['shop-20261224T095200Z.synod', 'shop-20261224T105200Z.synod'])
  const file = join(folder, 'shop-20261224T105200Z.synod')
  expect(habit.told()).toMatchObject({ file, atMs: nowMs - hourMs, bytes: expect.any(Number) })
})

test('[BU7] others write none', async () => {
  leads = false
  await habit.look()
  expect(readdirSync(folder)).toEqual([])
})

test('[BU7] a backup that fails leaves the last good one, says why, and is tried again', async () => {
  await habit.look()
  const before = habit.told()
  nowMs += hourMs
  pieces = () => {
    throw new Failure('kv.0 has no leader')
  }
  await habit.look()
  expect(habit.told()).toEqual({ ...before, problem: 'kv.0 has no leader' })
  pieces = () => [encodeFrame(begin), encodeFrame({ type: 'end', groups: [] })]
  await habit.look()
  expect(habit.told()).toMatchObject({ atMs: nowMs, everyMs: hourMs })
  expect(habit.told()).not.toHaveProperty('problem')
})

test('[BU7] a folder that is away for a while harms nothing, and is told', async () => {
  await habit.look()
  const before = habit.told()
  renameSync(folder, `${folder}-away`)
  nowMs += hourMs
  await habit.look()
  expect(habit.told()).toMatchObject({ ...before, problem: expect.stringContaining('ENOENT') })
  renameSync(`${folder}-away`, folder)
  leads = false
  await habit.look()
  expect(habit.told()).toEqual(before)
})

test('[BU9, BU11] a backup is written at once when there is none to go on in, and then it gets the moments', async () => {
  habit = new BackupHabit({ folder, everyMs: hourMs, keep: 2, momentsMs: 1_000 }, ports)
  await habit.follow()
  await habit.look()
  const file = join(folder, 'shop-20261224T075200Z.synod')
  nowMs += 5_000
  await habit.follow()
  await habit.look()
  expect(habit.told()).toMatchObject({ file, atMs: nowMs })
  expect(readdirSync(folder)).toEqual(['shop-20261224T075200Z.synod'])
  // So does the next member.
  const other = new BackupHabit(
    { folder, everyMs: hourMs, keep: 2, momentsMs: 1_000 },
    { ...ports, node: 'n2' },
  )
  nowMs += 5_000
  await other.follow()
  expect(other.told()).toMatchObject({ file, atMs: nowMs })
  other.stop()
})

test('[BU11, BU13] a backup that fails is not tried again each second', async () => {
  let tries = 0
  pieces = () => {
    tries += 1
    throw new Failure('the disk is full')
  }
  habit = new BackupHabit({ folder, everyMs: hourMs, keep: 2, momentsMs: 1_000 }, ports)
  for (let second = 0; second < 5; second++) {
    await habit.follow()
    await expect.poll(() => habit.told().problem).toBe('the disk is full')
  }
  expect(tries).toBe(1)
  await habit.look()
  expect(tries).toBe(2)
})

test('[BU13] the number of backups has a limit, and none of the last days is removed for others', async () => {
  habit = new BackupHabit({ folder, everyMs: hourMs, keep: 2, momentsMs: 1_000 }, ports)
  for (let minute = 0; minute < 180; minute++) {
    id = `minute ${minute}`
    await habit.follow()
    await habit.look()
    nowMs += 60_000
  }
  const files = readdirSync(folder).filter(name => name.endsWith('.synod'))
  expect(files.length).toBeGreaterThan(8)
  expect(files.length).toBeLessThanOrEqual(2 * 8 + 1)
  expect(files[0]).toMatch(/T08[45]|T09/)
})
