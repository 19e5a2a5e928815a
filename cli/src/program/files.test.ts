/** Files in `synod export`, `synod import` and `synod sql`. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Application } from '@synod/library/application/application.ts'
import {
  actors,
  bytesOf,
  chunkBytes,
  download,
  Folder,
  internalRows,
  Post,
  post,
  upload,
} from '@synod/library/data/files/files.fixture.ts'
import { Drafts } from '@synod/library/data/transactions/drafts.ts'
import { startOrders } from '@synod/library/hosts/join/admin.fixture.ts'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { parseExport } from '../export/export.fixture.ts'
import { clusterWith, exportOf, staged } from '../import/import.fixture.ts'
import { SocketTarget } from '../import/socket-target.ts'
import { cluster } from './program.fixture.ts'

// The original waits for a callback that the fixture never calls.
vi.mock('./data-output.ts', async original => ({
  ...(await original<object>()),
  writeToStdout: async (bytes: Uint8Array) => void process.stdout.write(bytes),
}))

type Member = Awaited<ReturnType<typeof startOrders>>
const bytes = bytesOf(2 * chunkBytes + 1)
let source: Member
let [exported, ofPost, ofFolder] = ['', '', '']

beforeAll(async () => {
  source = await startOrders(1, { actors })
  const { app, folder, url } = source
  ofPost = await post(app, 'acme/7', bytes)
  ofFolder = await upload(app, bytesOf(0))
  await app.transaction(tx => tx.attach(Folder, 'acme/1', ofFolder))
  await upload(app)
  await post(app, 'acme/deleted')
  await app.get(Post, 'acme/deleted').delete()
  await cluster('export', '--url', url, '-o', join(folder, 'output'))
  exported = readFileSync(join(folder, 'output'), 'utf8')
})
afterAll(() => source.stop())

async function startTarget() {
  const { app, folder, url, stop } = await startOrders(1, { actors })
  onTestFinished(stop)
  const load = async (text: string, ...options: string[]) => {
    writeFileSync(join(folder, 'input'), text)
    const { out, err } = await cluster('import', join(folder, 'input'), '--url', url, ...options)
    return out || err
  }
  return { app, load }
}

test('[FL12] an export and a SQLite copy have the attached files, and no others', async () => {
  const files = parseExport(exported).filter(({ actor }) => actor?.type === 'synod.file')
  expect(files.map(({ actor }) => actor?.owner?.key).sort()).toEqual(['acme/1', ...Array(4).fill('acme/7')])
  expect(exported).not.toContain('deleted')
  const statement = 'select name, size, ownerType, ownerKey from "synod.file" order by size'
  expect(await cluster('sql', statement, '--url', source.url, '--format', 'csv')).toMatchObject({
    out: `name,size,ownerType,ownerKey\na.png,0,folders,acme/1\na.png,${bytes.length},posts,acme/7\n`,
    err: '',
  })
})

test('[FL12] an import writes, skips and replaces files with their owners', async () => {
  const { app, load } = await startTarget()
  expect(await load(exported, '--type', 'folders')).toContain('2 created')
  expect(await download(app, 'acme/1', ofFolder, Folder)).toHaveLength(0)
  expect(await load(exported)).toContain('2 created, 2 unchanged')
  expect((await download(app, 'acme/7', ofPost))?.equals(bytes)).toBe(true)

  await app.transaction(tx => tx.detach(Post, 'acme/7', ofPost))
  const later = await post(app, 'acme/7')
  const rowsOf = async (id: string) => (await internalRows(app)).filter(row => row.includes(id))
  await expect.poll(() => rowsOf(ofPost)).toEqual([])
  expect(await load(exported, '--on-conflict', 'skip')).toContain('2 skipped')
  const plain = ['--type', 'posts', '--on-conflict', 'replace']
  expect(await load('{"id":"acme/7","text":"plain"}\n', ...plain)).toContain('1 replaced')
  expect([await rowsOf(ofPost), await download(app, 'acme/7', later)]).toEqual([[], bytesOf(10)])

  await load(exported, '--on-conflict', 'replace')
  expect((await download(app, 'acme/7', ofPost))?.equals(bytes)).toBe(true)
  await expect.poll(() => rowsOf(later)).toEqual([])
  await app.get(Post, 'acme/7').delete()
  await expect.poll(() => rowsOf(ofPost)).toEqual([])
})

test('[FL12] an import writes no file whose owner the application has deleted meanwhile', async () => {
  const { app, load } = await startTarget()
  const { commit } = SocketTarget.prototype
  let hasDeleted = false
  const spy = vi.spyOn(SocketTarget.prototype, 'commit').mockImplementation(async function (
    this: SocketTarget,
    operations,
  ) {
    if (operations.some(({ key }) => key === `acme/synod.file/${ofPost}`))
      hasDeleted ||= await app.get(Post, 'acme/7').delete()
    return commit.call(this, operations)
  })
  onTestFinished(() => spy.mockRestore())
  expect([await load(exported), hasDeleted]).toEqual([expect.stringContaining('1 skipped'), true])
  await expect.poll(async () => (await internalRows(app)).filter(row => row.includes(ofPost))).toEqual([])
})

test('[FL12] a pending deletion spares a file that an import has given back to its owner', async () => {
  const { app, load } = await startTarget()
  await load(exported)
  const imported = Promise.withResolvers<void>()
  const { remove } = Drafts.prototype
  const spy = vi.spyOn(Drafts.prototype, 'remove').mockImplementation(function (this: Drafts, row) {
    return imported.promise.then(() => remove.call(this, row))
  })
  onTestFinished(() => spy.mockRestore())
  await app.get(Post, 'acme/7').delete()
  await load(exported, '--on-conflict', 'replace')
  imported.resolve()
  const { changeStream } = (app as unknown as Application).wiring.groups.all[0]
  await expect.poll(() => changeStream.snapshot('acme/#message/')).toEqual([])
  expect((await download(app, 'acme/7', ofPost))?.equals(bytes)).toBe(true)
})

test('[FL12, FL13] an import rejects a file without its owner, and files before the upgrade is finalized', async () => {
  const ownerless = exportOf(parseExport(exported).filter(({ key }) => key !== 'acme/posts/7'))
  expect((await staged(ownerless, {}, clusterWith('app'))).messages).toEqual([
    expect.stringContaining('lacks the owner'),
  ])
  expect((await staged(exported, {}, { ...clusterWith('app'), clusterVersion: 8 })).messages).toEqual([
    expect.stringContaining('need cluster version 9'),
  ])
})
