/** Owners of files, bodies, and ways to see what is stored. */
import { createHash } from 'node:crypto'
import type { App, Application } from '../../application/application.ts'
import { type Actor, actor } from '../model/actors/definition.ts'
import { fileLimits, type StoredFile } from './model/format.ts'

export const { chunkBytes } = fileLimits

export const Post = actor({ type: 'posts', state: () => ({ text: '', files: [] as StoredFile[] }) })

export const Folder = actor({
  type: 'folders',
  alwaysStore: false,
  state: () => ({ visits: 0, at: null as Date | null }),
  timers: { close: (_folder, { deleteActor }) => deleteActor() },
  on: {
    set(folder, visits: number) {
      folder.visits = visits
      folder.at = visits === 0 ? null : new Date(visits)
    },
    closeIn: (_folder, ms: number, { timer }) => timer('close', ms),
    close(_folder, messages: number, { deleteActor, send }): void {
      for (let n = 0; n < messages; n++) send(Post, 'gone').delete()
      deleteActor()
    },
  },
})

export const actors = [Post, Folder]

/** The same bytes for the same seed, and no two chunks alike. */
export function bytesOf(size: number, seed = ''): Buffer {
  return createHash('shake128', { outputLength: size }).update(seed).digest()
}

export async function* bodyOf(bytes: Uint8Array, pieceBytes = 70_001): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += pieceBytes) yield bytes.subarray(at, at + pieceBytes)
}

export const putOptions = { name: 'a.png', type: 'image/png', maxBytes: 10 << 20 }

export async function upload(app: App, bytes: Uint8Array = bytesOf(10), tenant = 'acme'): Promise<string> {
  return (await app.files.put(tenant, bodyOf(bytes), putOptions)).id
}

/** Uploads a file, and creates its post unless that exists. */
export async function post(app: App, key: string, bytes?: Uint8Array): Promise<string> {
  const id = await upload(app, bytes, key.split('/')[0])
  await app.transaction(async tx => {
    const file = await tx.attach(Post, key, id)
    if ((await tx.get(Post, key).get()) === undefined) await tx.get(Post, key).create({ files: [file] })
  })
  return id
}

export function request(headers: Record<string, string> = {}, method = 'GET'): Request {
  return new Request('http://localhost/file', { method, headers })
}

/** Undefined after a 404. */
export async function download(app: App, key: string, id: string, owner: Actor = Post) {
  const response = await app.files.respond(owner, key, id, request())
  return response.status === 404 ? undefined : Buffer.from(await response.arrayBuffer())
}

/** The keys of the rows of a tenant, without those of its own actors. */
export async function internalRows(app: App, tenant = 'acme'): Promise<string[]> {
  const member = 'liveLink' in app ? (app as unknown as SimulatedApp).liveLink().application : app
  const { store } = (member as Application).wiring
  const keys: string[] = []
  for (let more = true; more; ) {
    const dueAt = store.environment.nowMs() + 60_000
    const scan = store.scan(`${tenant}/`, keys.at(-1), { dueAt })
    if ('keepAwake' in app) {
      let isBusy = true
      ;(app as unknown as SimulatedApp).keepAwake(() => isBusy)
      await scan.finally(() => {
        isBusy = false
      })
    }
    const page = await scan
    keys.push(...page.entries.map(({ key }) => key))
    more = page.more
  }
  return keys.filter(key => /\/(synod\.|#)/.test(key))
}

interface SimulatedApp {
  liveLink(): { readonly application: App }
  keepAwake(isBusy: () => boolean): void
}
