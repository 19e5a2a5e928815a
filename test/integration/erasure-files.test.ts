/** Searches real files for the keys and values of an erased tenant. */

import { once } from 'node:events'
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { resolve } from 'node:path'
import { Readable } from 'node:stream'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { exportLines } from '../../cli/src/export/ndjson.ts'
import { readBackup } from '../../cluster/src/backup/file.ts'
import { type BackupFrame, readFrames } from '../../cluster/src/backup/format.ts'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { adminToken } from '../../cluster/src/node/http/auth/access.ts'
import { KeyErased } from '../../library/src/data/erasure/model/errors.ts'
import { Account, definitions, populate, Signup } from '../../library/src/data/erasure/tenant.fixture.ts'
import { connect } from '../../library/src/hosts/connect/connect.ts'
import { join } from '../../library/src/hosts/join/join.ts'
import type { JoinOptions } from '../../library/src/hosts/join/join-options.ts'
import type { Joined } from '../../library/src/hosts/join/member.ts'

let folder: string
const apps: Joined[] = []
beforeEach(() => {
  folder = mkdtempSync(resolve(tmpdir(), 'synod-erasure-'))
})
afterEach(async () => {
  await Promise.all(apps.splice(0).map(app => app.leave()))
  rmSync(folder, { recursive: true })
})

async function start(data: string, options: Partial<JoinOptions> = {}) {
  const app = await join({ ...definitions, data: resolve(folder, data), ...options })
  apps.push(app)
  return app
}

const filesWith = (data: string, text: string) =>
  readdirSync(resolve(folder, data), { withFileTypes: true, recursive: true })
    .filter(file => file.isFile() && readFileSync(resolve(file.parentPath, file.name)).includes(text))
    .map(({ name }) => name)

async function backupAndExport(file: string) {
  const all: BackupFrame[] = await Readable.from(readFrames(file, [readFileSync(file)])).toArray()
  const decoded = all
    .flatMap(frame => Object.values(frame).flat())
    .map(part => (part instanceof Uint8Array ? Buffer.from(part).toString('latin1') : JSON.stringify(part)))
  return [decoded.join(), JSON.stringify(await Readable.from(exportLines(await readBackup(file))).toArray())]
}

test('[ER7] a later backup, its export and a restored folder have nothing of the tenant', async () => {
  const app = await start('first')
  await populate(app, 'initech')
  await populate(app, 'globex')
  // The stored response to a conflict names its key.
  const [hasRead, hasWritten] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  const conflicting = app.transaction(async tx => {
    await tx.get(Account, 'globex/a').write('globex-first')
    hasRead.resolve()
    await hasWritten.promise
  })
  await hasRead.promise
  await app.get(Account, 'globex/a').write('globex-second')
  hasWritten.resolve()
  await conflicting
  const file = resolve(folder, 'backup.synod')
  await app.backup(file)
  for (const text of await backupAndExport(file)) expect(text).toContain('globex-value')

  await app.erase('globex/')
  await app.backup(file)
  for (const text of await backupAndExport(file)) {
    expect(text).toContain('initech-value')
    expect(text.match(/globex.{0,40}/gs)).toBeNull()
  }
  await app.leave()
  expect(filesWith('first', 'globex-value')).toContain('node.db')

  await (await start('restored', { restore: file })).leave()
  expect(filesWith('restored', 'initech-value')).toContainEqual(expect.stringMatching(/app\.0.*\.db$/))
  expect(filesWith('restored', 'globex')).toEqual([])
  const regrouped = await start('regrouped', { restore: file, replicas: 3 })
  await expect(regrouped.once('globex/payment', async () => 1)).rejects.toThrow(KeyErased)
})

test('[ER7] a client without actor definitions erases a tenant from three members with several groups', async ({
  onTestFinished,
}) => {
  const [base, secret] = [await freeBasePort(), 'a secret of the test']
  const members = Object.fromEntries(['a', 'b', 'c'].map((name, at) => [name, `127.0.0.1:${base + at}`]))
  const started = Object.keys(members).map(async (name, at) => {
    const server = createServer()
    onTestFinished(() => void server.close())
    await once(server.listen(base + at, '127.0.0.1'), 'listening')
    return start(name, { name, members, server, secret, replicas: 3, deadlineMs: 60_000 })
  })
  const [app] = (await Promise.all(started)) as [Joined]
  const client = await connect({
    urls: [`http://${members.b}`],
    token: adminToken(secret),
    actors: [],
    runs: [Signup],
    deadlineMs: 60_000,
  })
  try {
    await populate(app, 'initech')
    const rows = await populate(app, 'globex')
    expect(await client.erase('globex/')).toEqual({ rows })
    // [ER8] The members must accept the merged checks from a client.
    const keys = Array.from({ length: 501 }, (_, at) => `tenant${at}/signup`)
    await client.transaction(tx =>
      Promise.all(keys.map(key => tx.run(Signup, key, { note: '' }, { delayMs: 3_600_000 }))),
    )
  } finally {
    await client.close()
  }
  const file = resolve(folder, 'backup.synod')
  await app.backup(file)
  for (const text of await backupAndExport(file)) {
    expect(text).toContain('initech-value')
    expect(text).not.toContain('globex')
  }
})

test('recordValues: false deletes recorded values, and records no more', async () => {
  const outsideStore = (text: string) => filesWith('data', text).filter(name => !name.startsWith('node.db'))
  const writeUntilTraced = async (app: Joined, tenant: string, file: string) => {
    await populate(app, tenant)
    const isTraced = async () => {
      await app.get(Account, `${tenant}/traced`).write(`${tenant}-value ${performance.now()}`)
      return readFileSync(resolve(folder, 'data', file)).includes(`${tenant}/`)
    }
    await expect.poll(isTraced).toBe(true)
    await app.leave()
  }
  await writeUntilTraced(await start('data'), 'globex', 'values.rec')
  expect(outsideStore('globex-value')).toEqual(['values.rec'])
  await writeUntilTraced(await start('data', { recordValues: false }), 'initech', 'kept.rec')
  expect(outsideStore('-value')).toEqual([])
  expect(outsideStore('initech')).toContain('requests.rec')
  await expect(start('data', { recordValues: 'false' as never })).rejects.toThrow(TypeError)
})
