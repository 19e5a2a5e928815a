/**
 * [ST90] Flushes files, also under `node --permission`, which disables fsync and has no flag for it. The permission model
 * does not apply to a worker thread with its own `execArgv`, so with `--allow-worker` such a thread makes the call. It
 * opens nothing, and only flushes descriptors that the caller was allowed to open.
 */
import { closeSync, fdatasync, fsyncSync, openSync, writeFileSync } from 'node:fs'
import type { FileHandle } from 'node:fs/promises'
import { MessageChannel, type MessagePort, receiveMessageOnPort, Worker } from 'node:worker_threads'

export function syncDescriptor(descriptor: number): void {
  try {
    fsyncSync(descriptor)
  } catch (error) {
    if (!isDenied(error)) throw error
    blockOnThread(descriptor)
  }
}

/** The handle must stay open until this settles. */
export async function syncHandle(handle: FileHandle): Promise<void> {
  try {
    await handle.sync()
  } catch (error) {
    if (!isDenied(error)) throw error
    await syncInThread(handle.fd)
  }
}

/** Like `fs.fdatasync`. */
export function syncData(descriptor: number, callback: (error: Error | null) => void): void {
  fdatasync(descriptor, error => {
    if (isDenied(error)) syncInThread(descriptor).then(() => callback(null), callback)
    else callback(error)
  })
}

/** Writes and flushes a file that only its owner can read. */
export function writeAndSync(path: string, content: string | Uint8Array): void {
  withDescriptor(path, 'w', descriptor => {
    writeFileSync(descriptor, content)
    syncDescriptor(descriptor)
  })
}

/** Opens a file for one synchronous use. If it creates the file, only the owner can read it. */
export function withDescriptor<Result>(
  path: string,
  flags: string,
  use: (descriptor: number) => Result,
): Result {
  const descriptor = openSync(path, flags, 0o600)
  try {
    return use(descriptor)
  } finally {
    closeSync(descriptor)
  }
}

function isDenied(error: unknown): boolean {
  return (error as NodeJS.ErrnoException | null)?.code === 'ERR_ACCESS_DENIED'
}

const phases = { starting: 0, idle: 1, busy: 2, ended: 3 } as const
const startTimeoutMs = 60_000
const threadEnded = 'the thread that flushes files is not running; restart the node'

/** Source text, because a bundled application has no file to start. */
const program = `
const { port, phase } = process.getBuiltinModule('worker_threads').workerData
const { fsync, fsyncSync } = process.getBuiltinModule('fs')
const fieldsOf = error => error && { ...error, message: error.message }
const enter = next => { Atomics.store(phase, 0, next); Atomics.notify(phase, 0) }
process.on('exit', () => enter(${phases.ended}))
port.on('message', ({ descriptor, replyPort }) => {
  if (replyPort) return fsync(descriptor, error => replyPort.postMessage(fieldsOf(error)))
  try {
    fsyncSync(descriptor)
    port.postMessage(null)
  } catch (error) {
    port.postMessage(fieldsOf(error))
  }
  enter(${phases.idle})
})
enter(${phases.idle})`

interface SyncThread {
  readonly port: MessagePort
  readonly phase: Int32Array<SharedArrayBuffer>
}

/** It stays for the life of the process, because a node that is short of descriptors could not start it again. */
let thread: SyncThread | undefined

function syncInThread(descriptor: number): Promise<void> {
  const { port1, port2 } = new MessageChannel()
  return new Promise<void>((resolve, reject) => {
    thread ??= startThread()
    port1.on('message', fields => (fields ? reject(Object.assign(new Error(), fields)) : resolve()))
    port1.on('close', () => reject(new Error(threadEnded)))
    thread.port.postMessage({ descriptor, replyPort: port2 }, [port2])
  }).finally(() => port1.close())
}

function blockOnThread(descriptor: number): void {
  thread ??= startThread()
  const { port, phase } = thread
  if (Atomics.compareExchange(phase, 0, phases.idle, phases.busy) === phases.idle)
    port.postMessage({ descriptor })
  while (Atomics.load(phase, 0) === phases.busy) Atomics.wait(phase, 0, phases.busy)
  const response = receiveMessageOnPort(port)
  if (response === undefined) {
    port.close()
    thread = undefined
    throw new Error(threadEnded)
  }
  if (response.message !== null) throw Object.assign(new Error(), response.message)
}

function startThread(): SyncThread {
  if (process.permission?.has('worker') === false)
    throw new Error('Synod needs a thread to flush its files under node --permission: add --allow-worker')
  const { port1, port2 } = new MessageChannel()
  const phase = new Int32Array(new SharedArrayBuffer(4))
  new Worker(program, {
    eval: true,
    name: 'synod-fsync',
    workerData: { port: port2, phase },
    transferList: [port2],
    execArgv: [],
    env: {},
    // Otherwise Node.js pipes them, which adds listeners to the application's streams.
    stdout: true,
    stderr: true,
  })
    .on('error', (error: Error) => process.emitWarning(error))
    .unref()
  Atomics.wait(phase, 0, phases.starting, startTimeoutMs)
  return { port: port1, phase }
}
