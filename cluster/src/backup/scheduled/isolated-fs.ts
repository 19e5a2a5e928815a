/**
 * [BU24] File operations in a child process. A system call on a hanging network share cannot be cancelled: in the node's
 * process it would hold one of libuv's four threads, and process exit waits for those, as it does for worker threads.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import type { Volume } from '../disk-space.ts'
import type { Listing } from '../storage/storage.ts'

/** No file stays open between operations, so the child can be replaced at any time. */
interface Operations {
  mkdir(folder: string): void
  /** Unlike `mkdir`, it is durable, and fails if the parent is missing. */
  subfolder(folder: string): void
  /** The regular files and folders whose names start with `prefix`. Fails if the folder is not writable. */
  list(folder: string, prefix: string): Listing
  size(file: string): number
  volume(folder: string): Volume
  /** May return fewer bytes only at the end of the file. */
  read(file: string, at: number, length: number): Buffer
  /** Creates an empty file that only its owner can read. */
  create(file: string): void
  /** Durable on return. Returns false, and writes nothing, if the file does not have `expectedSize`. */
  append(file: string, expectedSize: number, bytes: Uint8Array): boolean
  truncate(file: string, size: number): void
  /** Updates the modification time. */
  touch(file: string): void
  /** Renames durably. Returns false if `target` exists. */
  publish(file: string, target: string): boolean
  /** Also removes an empty folder. */
  remove(file: string): void
}

/** Source text, because a bundled application has no file to start, and bundlers rewrite functions. */
const program = `// synod backup I/O
const fs = process.getBuiltinModule('fs/promises')
const { dirname, join } = process.getBuiltinModule('path')
const { O_APPEND, O_WRONLY, W_OK } = fs.constants
const ignore = (...codes) => error => { if (!codes.includes(error.code)) throw error }
async function withFile(path, flags, use) {
  const handle = await fs.open(path, flags)
  try { return await use(handle) } finally { await handle.close() }
}
// [ST90] This process inherits the permission model, under which only a thread may be able to flush.
const threadProgram = "process.getBuiltinModule('worker_threads').parentPort.on('message', ({ fd, port }) =>" +
  "process.getBuiltinModule('fs').fsync(fd, error => port.postMessage(error && { message: error.message, code: error.code })))"
let thread
const flush = (handle, method) => handle[method]().catch(async error => {
  if (error.code !== 'ERR_ACCESS_DENIED') throw error
  thread ??= new (process.getBuiltinModule('worker_threads').Worker)(threadProgram, { eval: true, execArgv: [], env: {} })
  const { port1, port2 } = new MessageChannel()
  thread.postMessage({ fd: handle.fd, port: port2 }, [port2])
  const failure = await new Promise(resolve => port1.once('message', resolve))
  port1.close()
  if (failure) throw failure
})
const syncParent = path =>
  withFile(dirname(path), 'r', handle => flush(handle, 'sync')).catch(ignore('EINVAL', 'ENOTSUP', 'EPERM'))
const operations = {
  async mkdir(folder) {
    if (await fs.stat(folder).catch(ignore('ENOENT'))) return
    await operations.mkdir(dirname(folder))
    await fs.mkdir(folder, { mode: 0o700 }).catch(ignore('EEXIST'))
  },
  subfolder: folder => fs.mkdir(folder, { mode: 0o700 }).then(() => syncParent(folder), ignore('EEXIST')),
  async list(folder, prefix) {
    const names = (await fs.readdir(folder)).filter(name => name.startsWith(prefix))
    await fs.access(folder, W_OK)
    const folders = []
    const entries = await Promise.all(names.map(async name => {
      const stat = await fs.lstat(join(folder, name)).catch(ignore('ENOENT'))
      if (stat?.isDirectory()) folders.push(name)
      return stat?.isFile() ? [{ name, size: stat.size, mtimeMs: stat.mtimeMs }] : []
    }))
    return { files: entries.flat(), folders }
  },
  async volume(folder) {
    const { blocks = 0, bavail = 0, bsize = 0 } = await fs.statfs(folder).catch(ignore('ENOSYS', 'ENOTSUP')) ?? {}
    return { device: (await fs.stat(folder)).dev, totalBytes: blocks * bsize, freeBytes: bavail * bsize }
  },
  size: file => withFile(file, 'r', async handle => (await handle.stat()).size),
  read: (file, at, length) => withFile(file, 'r', async handle => {
    const buffer = Buffer.alloc(length)
    let filled = 0
    while (filled < length) {
      const { bytesRead } = await handle.read(buffer, filled, length - filled, at + filled)
      if (bytesRead === 0) break
      filled += bytesRead
    }
    return buffer.subarray(0, filled)
  }),
  create: file => fs.writeFile(file, '', { mode: 0o600 }),
  append: (file, expectedSize, bytes) => withFile(file, O_WRONLY | O_APPEND, async handle => {
    if ((await handle.stat()).size !== expectedSize) return false
    await handle.appendFile(bytes)
    await flush(handle, 'datasync')
    return true
  }),
  truncate: fs.truncate,
  touch: file => fs.utimes(file, new Date(), new Date()).catch(ignore('EPERM', 'ENOTSUP', 'ENOSYS')),
  async publish(file, target) {
    try {
      await fs.link(file, target)
    } catch {
      // The target exists, or the file system has no hard links. Any other error recurs here.
      if (await fs.lstat(target).catch(ignore('ENOENT'))) return false
      await fs.rename(file, target)
    }
    await operations.remove(file)
    await syncParent(target)
    return true
  },
  remove: file => fs.lstat(file).then(stat => stat.isDirectory() ? fs.rmdir(file) : fs.unlink(file)).catch(ignore('ENOENT')),
}
// A normal exit would wait for a hanging call.
const exit = () => process.kill(process.pid, 'SIGKILL')
process.title = 'synod-backup-io'
process.on('disconnect', exit).on('error', exit)
process.on('message', ({ id, name, args }) => operations[name](...args).then(
  result => process.send({ id, result }),
  ({ message, code }) => process.send({ id, error: { message, code } }),
))
`

interface Response {
  readonly id: number
  readonly result?: unknown
  readonly error?: { readonly message: string; readonly code?: string }
}

/** A killed process can linger in an uninterruptible system call. */
const maxProcesses = 3
export const blockBytes = 1 << 20

export class IsolatedFs {
  readonly #timeoutMs: number
  readonly #pending = new Map<number, PromiseWithResolvers<unknown>>()
  #child: ChildProcess | undefined
  #processes = 0
  #nextId = 0
  #isClosed = false

  constructor(timeoutMs = 20_000) {
    this.#timeoutMs = timeoutMs
  }

  /** A timeout rejects all pending operations, which may or may not have taken effect. */
  async call<Name extends keyof Operations>(
    name: Name,
    ...args: Parameters<Operations[Name]>
  ): Promise<ReturnType<Operations[Name]>> {
    if (this.#isClosed) throw new Error('the node is stopping')
    this.#child ??= this.#spawn(args[0])
    const id = this.#nextId++
    const response = Promise.withResolvers<unknown>()
    this.#pending.set(id, response)
    const timeout = `${args[0]}: ${name} timed out after ${this.#timeoutMs / 1_000} s; check the disk or network share`
    const timer = setTimeout(() => this.#abort(new Error(timeout)), this.#timeoutMs).unref()
    try {
      // If it is not connected, an `error` or `close` event follows.
      if (this.#child.connected) this.#child.send({ id, name, args })
      return (await response.promise) as ReturnType<Operations[Name]>
    } finally {
      clearTimeout(timer)
      this.#pending.delete(id)
    }
  }

  /** The bytes from `start` up to, but not including, `end`. The first block is small, for readers of a header. */
  async *blocks(file: string, start = 0, end = Number.POSITIVE_INFINITY): AsyncGenerator<Buffer> {
    for (let at = start; at < end; ) {
      const block = await this.call('read', file, at, Math.min(at === 0 ? 1 << 16 : blockBytes, end - at))
      if (block.length === 0) return
      at += block.length
      yield block
    }
  }

  /** Appends in blocks, so that the timeout does not depend on the size. Returns the new size. */
  async append(file: string, size: number, bytes: Uint8Array): Promise<number> {
    for (let at = 0; at < bytes.length; at += 4 * blockBytes) {
      if (!(await this.call('append', file, size + at, bytes.subarray(at, at + 4 * blockBytes))))
        throw new ConcurrentWrite(`another process has written to ${file}`)
    }
    return size + bytes.length
  }

  close(): void {
    this.#isClosed = true
    this.#abort(new Error('the node is stopping'))
  }

  #spawn(path: string): ChildProcess {
    if (this.#processes >= maxProcesses)
      throw new Error(`${path}: operations that timed out still hang; check the disk or network share`)
    // A single executable application would start itself again.
    const node = process.getBuiltinModule('node:sea').isSea() ? 'node' : process.execPath
    const child = spawn(node, ['-e', program], {
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
      serialization: 'advanced',
      env: { ...process.env, NODE_OPTIONS: '', WATCH_REPORT_DEPENDENCIES: '', ELECTRON_RUN_AS_NODE: '1' },
    })
    const onFailure = (reason: unknown): void => {
      if (this.#child === child) this.#abort(new Error(`the backup I/O process failed: ${reason}`))
    }
    this.#processes++
    child.on('error', onFailure)
    child.on('close', (code, signal) => {
      this.#processes--
      onFailure(signal ?? `exit code ${code}`)
    })
    child.on('message', ({ id, result, error }: Response) => {
      if (error === undefined) this.#pending.get(id)?.resolve(result)
      else this.#pending.get(id)?.reject(Object.assign(new Error(), error))
    })
    child.unref()
    child.channel?.unref()
    return child
  }

  #abort(error: Error): void {
    if (this.#child?.pid !== undefined) this.#child.kill('SIGKILL')
    this.#child = undefined
    for (const { reject } of this.#pending.values()) reject(error)
  }
}

export class ConcurrentWrite extends Error {}
