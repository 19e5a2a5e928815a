/** A member or a client that uploads, downloads and deletes files on request, and measures its own stalls. */
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { adminToken } from '../../cluster/src/node/http/auth/access.ts'
import { type Application, actor, connect, join } from '../../library/src/index.ts'

export type FilesCommand =
  /** Without a name, it starts a client. */
  | {
      readonly type: 'start'
      readonly members: Record<string, string>
      readonly name: string | undefined
      readonly data: string
    }
  | { readonly type: 'upload'; readonly files: number; readonly fileBytes: number }
  | { readonly type: 'download' | 'delete' | 'report' }

/** The maxima since the previous report. */
export interface FilesReport {
  readonly stallMs: number
  readonly heapBytes: number
}

const secret = 'only for this measurement'
const Post = actor({ type: 'posts', state: () => ({ file: '' }) })
const stored = new Map<string, { readonly id: string; readonly size: number }>()
let app: Application
let [stallMs, heapBytes, lastMs] = [0, 0, 0]

/** The CPU time of the main thread, so that other processes on the machine cause no stall. */
function threadMs(): number {
  const { user, system } = process.threadCpuUsage()
  return (user + system) / 1_000
}

async function start({ members, name, data }: Extract<FilesCommand, { type: 'start' }>): Promise<void> {
  const common = { actors: [Post], deadlineMs: 60_000 }
  if (name === undefined) {
    const urls = Object.values(members).map(address => `http://${address}`)
    app = await connect({ ...common, urls, token: adminToken(secret) })
  } else {
    const server = createServer()
    await once(server.listen(Number(members[name]?.split(':')[1]), '127.0.0.1'), 'listening')
    const member = await join({ ...common, members, name, data, server, secret })
    await member.ready
    app = member
  }
  lastMs = threadMs()
  setInterval(() => {
    const nowMs = threadMs()
    stallMs = Math.max(stallMs, nowMs - lastMs)
    lastMs = nowMs
  }, 2)
  setInterval(() => {
    heapBytes = Math.max(heapBytes, process.memoryUsage().heapUsed)
  }, 50)
}

/** In pieces of the size that a socket yields. */
async function* bodyOf(size: number): AsyncGenerator<Uint8Array> {
  const bytes = randomBytes(1 << 20)
  for (let at = 0; at < size; at += 1 << 16) yield bytes.subarray(at % bytes.length).subarray(0, 1 << 16)
}

async function run(command: FilesCommand): Promise<void> {
  if (command.type === 'start') await start(command)
  if (command.type === 'upload') {
    for (let n = 0; n < command.files; n++) {
      const options = { name: 'a.bin', type: '', maxBytes: command.fileBytes }
      const file = await app.files.put('acme', bodyOf(command.fileBytes), options)
      const key = `acme/${file.id}`
      await app.transaction(async tx => {
        await tx.attach(Post, key, file.id)
        await tx.get(Post, key).create({ file: file.id })
      })
      stored.set(key, file)
    }
  }
  if (command.type === 'download') {
    for (const [key, { id, size }] of stored) {
      const { body } = await app.files.respond(Post, key, id, new Request('http://localhost/'))
      let received = 0
      for await (const piece of body ?? []) received += piece.length
      if (received !== size) throw new Error(`${key} has ${received} bytes instead of ${size}`)
    }
  }
  if (command.type === 'delete') {
    for (const key of stored.keys()) await app.get(Post, key).delete()
    stored.clear()
    // The chunks are collected in the background.
    await sleep(2_000)
  }
}

process.on('disconnect', () => process.exit())
process.on('message', async (command: FilesCommand) => {
  await run(command)
  process.send?.({ stallMs, heapBytes } satisfies FilesReport)
  if (command.type === 'report') [stallMs, heapBytes] = [0, 0]
})
