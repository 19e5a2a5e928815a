/** [DF27] Connects state files to their writers, in the worker thread or in this one. */

import { MessageChannel, type MessagePort, receiveMessageOnPort, Worker } from 'node:worker_threads'
import Sqlite from 'better-sqlite3'
import { hasFreeDescriptors } from '../storage/descriptors.ts'
import { FileWriter, type WriterOptions, type WriterRequest, type WriterResponse } from './sqlite-writer.ts'
import type { WorkerData, WorkerMessage } from './worker.ts'
import { workerSource } from './worker-source.ts'

type Callback = (response: WriterResponse) => void

/** Requests are executed in order. */
export interface WriterClient {
  readonly isLocal: boolean
  /** Never calls back before it returns, or during `call`. */
  send(request: WriterRequest, callback: Callback): void
  /** Blocks until the response arrives. */
  call(request: WriterRequest): WriterResponse
}

export function localWriter(options: WriterOptions): WriterClient {
  const writer = new FileWriter(Sqlite, options)
  return {
    isLocal: true,
    send: (request, callback) => void setImmediate(callback, writer.execute(request)),
    call: request => writer.execute(request),
  }
}

/** Shared by all nodes of this thread. */
let shared: WriterThread | undefined
let isUnavailable = false
/** For the thread's event loop, its modules, its spare descriptors and a connection. */
const workerDescriptors = 20

/** Undefined if this process cannot start the worker, for example under `--permission` without `--allow-worker`. */
export function backgroundWriter(options: WriterOptions): WriterClient | undefined {
  // [ST54] Only the event loop can use spare descriptors before a new connection takes them.
  if (isUnavailable || !hasFreeDescriptors(workerDescriptors)) return undefined
  try {
    shared ??= new WriterThread()
  } catch (error) {
    isUnavailable = true
    process.emitWarning(
      `Synod cannot start its storage thread, so checkpoints will block the event loop: ${(error as Error).message}`,
    )
  }
  return shared?.client(options)
}

/**
 * Finds the loaded module instead of resolving its name. A bundle has no reliable location to resolve from, and a
 * second copy of SQLite in one process would not see the first one's locks.
 */
function sqlitePath(): string {
  const { cache } = process.getBuiltinModule('node:module').createRequire(process.execPath)
  const path = Object.keys(cache).find(path => cache[path]?.exports === Sqlite)
  if (path === undefined) throw new Error('better-sqlite3 was not loaded by Node.js; mark it as external')
  return path
}

/** Runs first, because a blocked caller receives no events if the program fails to load. */
const reportPhase = `{
  const { phase } = require('node:worker_threads').workerData
  Atomics.store(phase, 0, 1)
  process.on('exit', () => Atomics.store(phase, 0, 2))
}`
const startTimeoutMs = 60_000
const pollMs = 100
const idleMs = 5_000

interface Pending {
  readonly path: string
  readonly callback: Callback
}

class WriterThread {
  readonly #worker: Worker
  readonly #port: MessagePort
  readonly #responses = new Int32Array(new SharedArrayBuffer(4))
  readonly #phase = new Int32Array(new SharedArrayBuffer(4))
  readonly #pending: Pending[] = []
  readonly #openWriters = new Set<number>()
  #lastWriterId = 0
  #idleTimer: NodeJS.Timeout | undefined
  #endReason: string | undefined

  constructor() {
    const { port1, port2 } = new MessageChannel()
    const workerData: WorkerData = {
      port: port2,
      sqlitePath: sqlitePath(),
      responses: this.#responses,
      phase: this.#phase,
    }
    this.#worker = new Worker(reportPhase + workerSource(), {
      eval: true,
      name: 'synod-storage',
      workerData,
      transferList: [port2],
      // The application's preloaded modules must not run again.
      execArgv: [],
      env: { ...process.env, NODE_OPTIONS: '' },
      resourceLimits: { maxYoungGenerationSizeMb: 12 },
    })
    this.#worker.on('error', error => this.#end(String(error)))
    this.#worker.on('exit', code => this.#end(`exit code ${code}`))
    this.#worker.unref()
    this.#port = port1.on('message', (response: WriterResponse) => this.#takePending()?.callback(response))
    this.#port.unref()
  }

  client(options: WriterOptions): WriterClient {
    const writerId = ++this.#lastWriterId
    this.#openWriters.add(writerId)
    clearTimeout(this.#idleTimer)
    return {
      isLocal: false,
      send: (request, callback) => this.#send({ writerId, options, request }, callback),
      call: request => this.#call({ writerId, options, request }),
    }
  }

  #send(message: WorkerMessage, callback: Callback): void {
    const { writerId, options, request } = message
    if (this.#endReason !== undefined) {
      setImmediate(callback, this.#failure(options.path))
      return
    }
    this.#port.postMessage(message, request.type === 'write' ? [request.batch.data] : [])
    this.#pending.push({ path: options.path, callback })
    if (request.type === 'close') this.#openWriters.delete(writerId)
    this.#worker.ref()
    this.#port.ref()
  }

  #call(message: WorkerMessage): WriterResponse {
    this.#send(message, () => {})
    for (let response = this.#receiveSync(); response; response = this.#receiveSync()) {
      const earlier = this.#takePending()
      if (this.#pending.length === 0) return response
      // A microtask runs before the next message event, so responses keep their order.
      if (earlier) queueMicrotask(earlier.callback.bind(undefined, response))
    }
    return this.#failure(message.options.path)
  }

  /** Undefined once the thread has ended. */
  #receiveSync(): WriterResponse | undefined {
    for (let waitedMs = 0; this.#endReason === undefined; waitedMs += pollMs) {
      const count = Atomics.load(this.#responses, 0)
      const phase = Atomics.load(this.#phase, 0)
      const received = receiveMessageOnPort(this.#port)
      if (received) return received.message as WriterResponse
      if (phase === 2) this.#end('it exited')
      else if (phase === 0 && waitedMs >= startTimeoutMs) this.#end('it did not start')
      else Atomics.wait(this.#responses, 0, count, pollMs)
    }
    return undefined
  }

  #takePending(): Pending | undefined {
    const first = this.#pending.shift()
    if (this.#pending.length > 0) return first
    this.#worker.unref()
    this.#port.unref()
    clearTimeout(this.#idleTimer)
    if (this.#openWriters.size === 0) this.#idleTimer = setTimeout(() => this.#end('idle'), idleMs).unref()
    return first
  }

  #end(reason: string): void {
    this.#endReason ??= reason
    if (shared === this) shared = undefined
    // The port is all that keeps the thread running.
    this.#port.close()
    for (const { path, callback } of this.#pending.splice(0)) setImmediate(callback, this.#failure(path))
  }

  #failure(path: string): WriterResponse {
    const message = `${path}: the storage thread failed (${this.#endReason}); restart the node`
    const lacksDescriptors =
      /E[MN]FILE|too many open/i.test(message) || !hasFreeDescriptors(workerDescriptors)
    return { error: { message, isCorrupt: false, lacksDescriptors } }
  }
}
