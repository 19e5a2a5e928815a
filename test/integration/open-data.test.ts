import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { openSqlite } from '@synod/runtime/host'
import { expect, onTestFinished, test, vi } from 'vitest'
import { backupOf } from '../../cli/src/export/export.fixture.ts'
import { readBackup, writeBackup } from '../../cluster/src/backup/file.ts'
import { encodeFrame } from '../../cluster/src/backup/format.ts'
import { salvaged } from '../../cluster/src/backup/salvage/salvage.ts'
import { readLayout } from '../../cluster/src/config/stored-layout.ts'
import { openData } from '../../cluster/src/node/open-data.ts'
import { configOf } from '../../library/src/hosts/join/join-options.ts'

test('[BU33, BU39, BU40] a crash at any step of a restore leaves an empty node, which can restore again', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'synod-open-data-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const [data, path] = [join(folder, 'data'), join(folder, 'a.synod')]
  writeFileSync(path, Buffer.concat(Array.from(backupOf({ app: { a: 1 } }), encodeFrame)))
  const start = (at: string, restore?: { path: string }) =>
    openData(configOf({ actors: [], data: at }), vi.fn(), restore)

  const probe = openSqlite(join(folder, 'probe'))
  probe.close()
  const prototype = Object.getPrototypeOf(probe)
  const crashes: string[] = []
  const spies = ['commit', 'raise', 'setIdentity'].map(step => {
    const original = prototype[step]
    return vi.spyOn(prototype, step).mockImplementation(function (this: unknown, ...args) {
      const crashed = join(folder, `crash${crashes.length}`)
      cpSync(data, crashed, { recursive: true })
      crashes.push(crashed)
      return original.apply(this, args)
    })
  })
  mkdirSync(data)
  await start(data, { path }).finally(() => spies.map(spy => spy.mockRestore()))
  expect(crashes).toHaveLength(3)

  for (const crashed of crashes) {
    expect(await start(crashed)).toMatchObject({ isNew: true, timeline: undefined })
    expect(readdirSync(crashed)).toEqual(['map.json', 'node.commit'])
    expect((await start(crashed, { path })).isNew).toBe(false)
    expect(existsSync(join(crashed, 'restoring'))).toBe(false)
    await writeBackup(`${crashed}.synod`, salvaged(crashed).pieces)
    const { groups } = await readBackup(`${crashed}.synod`)
    expect(groups.get('app.0')?.store.get('v/app/a')).toEqual({ value: 1, version: 1 })
  }
})

test('[DF32] a backup of rows restores with the checksum table in its state file', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'synod-open-data-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const [data, path] = [join(folder, 'data'), join(folder, 'a.synod')]
  writeFileSync(path, Buffer.concat(Array.from(backupOf({ app: { a: 1 } }), encodeFrame)))
  mkdirSync(data)
  await openData(configOf({ actors: [], data }), vi.fn(), { path })
  expect(readLayout(data)?.written).toBeGreaterThanOrEqual(4)
  expect(readFileSync(join(data, 'state', 'app.0.1.db')).includes('CREATE TABLE checksums')).toBe(true)
})
