/** Files on a real member: over HTTP, through clients, in backups, and on a full disk. */
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import type { AddressInfo } from 'node:net'
import { serve } from '@hono/node-server'
import { viewerToken } from '@synod/cluster/node/http/auth/access.ts'
import { expect, onTestFinished, test, vi } from 'vitest'
import { startOrders } from '../../hosts/join/admin.fixture.ts'
import { AccessDenied, connect, join } from '../../index.ts'
import { isStorageFull } from '../budget/storage-pause.ts'
import * as guide from './attachments.fixture.ts'
import { actors, bytesOf, chunkBytes, download, internalRows, Post, post, upload } from './files.fixture.ts'
import type { StoredFile } from './model/format.ts'

const disk = vi.hoisted(() => ({ freeBytes: 2 ** 40 }))
vi.mock(import('@synod/runtime/disk-space'), async original => ({
  ...(await original()),
  freeBytesAt: () => disk.freeBytes,
}))
const rarely = { interval: 100 }

async function start(options: Parameters<typeof startOrders>[1] = { actors }) {
  disk.freeBytes = 2 ** 40
  const member = await startOrders(1, options)
  onTestFinished(member.stop)
  const admin = (path: string, token = member.token, init: RequestInit = {}) =>
    fetch(`${member.url}${path}`, {
      ...init,
      headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
    })
  const client = async (permission: 'read' | 'write') => {
    const init = { method: 'PUT', body: JSON.stringify({ [permission]: ['app'] }) }
    const { token } = (await (await admin(`/admin/tokens/${permission}`, member.token, init)).json()) as {
      token: string
    }
    const app = await connect({ actors, urls: [member.url], token, deadlineMs: 60_000 })
    onTestFinished(() => app.close())
    return app
  }
  return { ...member, admin, client }
}

test('the routes of the guide upload and serve a file, and count as functions', async () => {
  const read = (path: string) => readFileSync(new URL(path, import.meta.url), 'utf8')
  const [, code = ''] = read('./attachments.fixture.ts').split("index.ts'\n")
  expect(read('../../../../docs/how-to/files.md')).toContain(`from 'synod'\n${code}\`\`\``)

  const { app, admin } = await start({ actors: [guide.Post] })
  const { fetch: handle } = guide.fileRoutes(app, () => 'acme')
  const server = serve({ fetch: handle, hostname: '127.0.0.1', port: 0, overrideGlobalObjects: false })
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const put = (body: Buffer) =>
    fetch(`${url}/files?name=é.html`, { method: 'PUT', body, headers: { 'content-type': 'Text/HTML; a=b' } })

  const bytes = bytesOf(3 * chunkBytes)
  const file = (await (await put(bytes)).json()) as StoredFile
  expect(file).toMatchObject({ name: 'é.html', type: 'text/html', size: bytes.length })
  await app.transaction(tx => guide.publish(tx, 'acme/7', 'look', file.id))
  const response = await fetch(`${url}/posts/7/files/${file.id}`)
  expect(response.headers.get('content-type')).toBe('application/octet-stream')
  expect(Buffer.from(await response.arrayBuffer()).equals(bytes)).toBe(true)
  const head = await fetch(`${url}/posts/7/files/${file.id}`, { method: 'HEAD' })
  expect(head.headers.get('content-length')).toBe(String(bytes.length))
  expect((await put(Buffer.alloc(11e6))).status).toBe(413)

  const counted = async () =>
    ((await (await admin('/admin/functions')).json()) as { functions: object[] }).functions
  await expect
    .poll(counted, rarely)
    .toEqual(
      expect.arrayContaining([
        expect.objectContaining({ kind: 'method', name: 'synod.file.put', calls: 2, errors: 1 }),
        expect.objectContaining({ kind: 'query', name: 'synod.file.respond', calls: 2 }),
      ]),
    )
})

test('[FL12] a backup restores a file, which is still deleted with its owner', async () => {
  const { app, folder } = await start()
  const bytes = bytesOf(chunkBytes + 1)
  const id = await post(app, 'acme/7', bytes)
  await app.backup(`${folder}/a.synod`)
  const restored = await join({
    actors,
    data: `${folder}/new`,
    restore: `${folder}/a.synod`,
    deadlineMs: 60_000,
  })
  onTestFinished(() => restored.leave())
  expect((await download(restored, 'acme/7', id))?.equals(bytes)).toBe(true)
  expect(await restored.check()).toMatchObject({ problems: [], unchecked: [] })
  await restored.get(Post, 'acme/7').delete()
  await expect.poll(() => internalRows(restored), rarely).toEqual([])
})

test('[FL6] a member without code serves clients: a reader only downloads, and a viewer sees no file', async () => {
  const { app, admin, client, token } = await start({ actors: [] })
  const [writer, reader] = [await client('write'), await client('read')]
  const id = await post(writer, 'acme/7')
  expect(await download(reader, 'acme/7', id)).toEqual(bytesOf(10))
  await expect(upload(reader)).rejects.toThrow(AccessDenied)
  await expect(reader.transaction(tx => tx.detach(Post, 'acme/7', id))).rejects.toThrow(AccessDenied)
  const asViewer = async (path: string) => (await admin(path, viewerToken(token))).status
  const file = `type=synod.file&key=acme/${id}`
  const paths = [
    '/app/actor?type=posts&key=acme/7',
    `/app/actor?${file}`,
    `/app/entries?${file}&collection=chunks`,
  ]
  expect(await Promise.all(paths.map(asViewer))).toEqual([200, 403, 403])
  await writer.get(Post, 'acme/7').delete()
  await writer.close()
  await expect.poll(() => internalRows(app), rarely).toEqual([])
})

test('[FL14] a full cluster stops the uploads of members and clients, but lets them delete owners', async () => {
  const { app, client } = await start()
  const apps = [app, await client('write')]
  for (const at of [0, 1]) for (let n = 0; n < 3; n++) await post(app, `acme/${at}`)
  const isFull = Promise.withResolvers<void>()
  async function* body() {
    yield bytesOf(chunkBytes)
    await isFull.promise
    yield bytesOf(chunkBytes)
  }
  const uploads = apps.map(one =>
    one.files.put('other', body(), { name: '', type: '', maxBytes: 1e6 }).catch(isStorageFull),
  )
  await expect.poll(() => internalRows(app, 'other'), rarely).toHaveLength(4)
  disk.freeBytes = 100 << 20
  await expect.poll(() => upload(app, bytesOf(1), 'probe').catch(isStorageFull), rarely).toBe(true)
  isFull.resolve()
  expect(await Promise.all(uploads)).toEqual([true, true])
  for (const [at, one] of apps.entries()) await one.get(Post, `acme/${at}`).delete()
  for (const tenant of ['acme', 'other'])
    await expect.poll(() => internalRows(app, tenant), rarely).toEqual([])
}, 90_000)
