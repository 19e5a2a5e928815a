/** A worker thread with SQLite. It executes requests in order, and a caller may block for the response. */
import { MessageChannel, type MessagePort, receiveMessageOnPort, Worker } from 'node:worker_threads'
import Sqlite from 'better-sqlite3'
import { hasFreeDescriptors } from './descriptors.ts'
import type { WorkerData } from './thread-server.ts'
import { type WorkerName, workerSource } from './worker-source.ts'

/** For a thread's event loop, its modules, its spare descriptors and a connection. */
export const threadDescriptors = 20

/** Instead of a response. */
export class ThreadEnded {
  readonly reason: string

  constructor(reason: string) {
    this.reason = reason
  }

  messageFor(path: string): string {
    return `${path}: the storage thread failed (${this.reason}); restart the node`
  }
}

/** `isBlocked`: the response arrived during a `call` or `flush`. */
type Callback<Response> = (response: Response | ThreadEnded, isBlocked: boolean) => void

let isUnavailable = false

/** Undefined if this process cannot start one, for example under `--permission` without `--allow-worker`. */
export function startThread<Request, Response>(
  name: WorkerName,
): StorageThread<Request, Response> | undefined {
  // [ST54] Only the event loop can use spare descriptors before a new connection takes them.
  if (isUnavailable || !hasFreeDescriptors(threadDescriptors)) return undefined
  try {
    return new StorageThread(name)
  } catch (error) {
    isUnavailable = true
    process.emitWarning(
      `Synod cannot start its storage threads, so commits and checkpoints will block the event loop: ${(error as Error).message}`,
    )
    return undefined
  }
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
const youngGenerationMb: Readonly<Record<WorkerName, number>> = { storage: 12, commit: 3 }
const startTimeoutMs = 60_000
const pollMs = 100
const idleMs = 5_000

export class StorageThread<Request, Response> {
  ended: ThreadEnded | undefined
  /** Called when the thread ends, unless it was idle. */
  onEnd: ((end: ThreadEnded) => void) | undefined
  readonly #port: MessagePort
  readonly #requests = new Int32Array(new SharedArrayBuffer(4))
  readonly #responses = new Int32Array(new SharedArrayBuffer(4))
  readonly #phase = new Int32Array(new SharedArrayBuffer(4))
  readonly #pending: Callback<Response>[] = []
  #users = 0
  #idleTimer: NodeJS.Timeout | undefined

  constructor(name: WorkerName) {
    const { port1, port2 } = new MessageChannel()
    const workerData: WorkerData = {
      port: port2,
      sqlitePath: sqlitePath(),
      requests: this.#requests,
      responses: this.#responses,
      phase: this.#phase,
    }
    new Worker(reportPhase + workerSource(name), {
      eval: true,
      name: `synod-${name}`,
      workerData,
      transferList: [port2],
      // The application's preloaded modules must not run again.
      execArgv: [],
      env: { ...process.env, NODE_OPTIONS: '', NODE_NO_WARNINGS: '1', WATCH_REPORT_DEPENDENCIES: '' },
      // Otherwise Node.js pipes them, which adds listeners to the application's streams.
      stdout: true,
      stderr: true,
      resourceLimits: { maxYoungGenerationSizeMb: youngGenerationMb[name] },
    })
      // Node.js and tools that instrument threads send their own messages on this channel.
      .on(
        'message',
        (message?: { warning?: Error }) => message?.warning && process.emitWarning(message.warning),
      )
      .on('error', error => this.#end(String(error)))
      .on('exit', code => this.#end(`exit code ${code}`))
      .unref()
    this.#port = port1.on('message', (response: Response) => this.#takePending()?.(response, false))
    this.#port.unref()
  }

  /** The thread ends a few seconds after its last user has called `release`. */
  acquire(): void {
    this.#users++
    clearTimeout(this.#idleTimer)
  }

  release(): void {
    this.#users--
    this.#endWhenIdle()
  }

  /** Never calls back before it returns. */
  send(request: Request, transferred: ArrayBuffer[], callback: Callback<Response>): void {
    if (this.ended !== undefined) {
      setImmediate(callback, this.ended, false)
      return
    }
    this.#port.postMessage(request, transferred)
    Atomics.add(this.#requests, 0, 1)
    Atomics.notify(this.#requests, 0)
    if (this.#pending.push(callback) === 1) this.#port.ref()
    clearTimeout(this.#idleTimer)
  }

  /** Blocks until the response arrives. */
  call(request: Request, transferred: ArrayBuffer[] = []): Response | ThreadEnded {
    let result: Response | ThreadEnded | undefined = this.ended
    if (result === undefined) this.send(request, transferred, response => (result = response))
    this.flush()
    return result as Response | ThreadEnded
  }

  /** Blocks until all requests have their responses. */
  flush(): void {
    for (let waitedMs = 0; this.#pending.length > 0; ) {
      const count = Atomics.load(this.#responses, 0)
      const phase = Atomics.load(this.#phase, 0)
      const received = receiveMessageOnPort(this.#port)
      if (received) this.#takePending()?.(received.message as Response, true)
      else if (phase === 2) this.#end('it exited', true)
      else if (phase === 0 && waitedMs >= startTimeoutMs) this.#end('it did not start', true)
      else if (Atomics.wait(this.#responses, 0, count, pollMs) === 'timed-out') waitedMs += pollMs
    }
  }

  #takePending(): Callback<Response> | undefined {
    const first = this.#pending.shift()
    if (this.#pending.length > 0) return first
    this.#port.unref()
    this.#endWhenIdle()
    return first
  }

  #endWhenIdle(): void {
    if (this.#users > 0 || this.#pending.length > 0) return
    clearTimeout(this.#idleTimer)
    this.#idleTimer = setTimeout(() => this.#end('idle'), idleMs).unref()
  }

  #end(reason: string, isBlocked = false): void {
    if (this.ended !== undefined) return
    const end = new ThreadEnded(reason)
    this.ended = end
    // The port is all that keeps the thread running.
    this.#port.close()
    for (const callback of this.#pending.splice(0)) callback(end, isBlocked)
    if (this.#users > 0) this.onEnd?.(end)
  }
}
