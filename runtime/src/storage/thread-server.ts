/** The worker's side of a `StorageThread`. */
import { type MessagePort, parentPort, receiveMessageOnPort, workerData } from 'node:worker_threads'

export interface WorkerData {
  readonly port: MessagePort
  /** The module of better-sqlite3. */
  readonly sqlitePath: string
  /** The number of requests, modulo 2^32, for a worker that blocks. */
  readonly requests: Int32Array
  /** The number of responses, modulo 2^32, for a caller that blocks. */
  readonly responses: Int32Array
  /** 0 while the thread starts, 1 while it runs, 2 after its exit. */
  readonly phase: Int32Array
}

export interface ServeOptions<Response> {
  /** Names the buffers that a response takes along. */
  readonly transferred?: (response: Response) => ArrayBuffer[]
  /**
   * After a request, the worker blocks for further ones for this long, and only then lets its timers run. Waking a blocked
   * thread costs less than waking its event loop.
   */
  readonly blockMs?: number
}

/** Responds to each request, in order. */
export function serve<Request, Response>(
  execute: (request: Request) => Response,
  { transferred = () => [], blockMs = 0 }: ServeOptions<Response> = {},
): void {
  const { port, requests, responses } = workerData as WorkerData
  const respond = (request: Request): void => {
    const response = execute(request)
    port.postMessage(response, transferred(response))
    Atomics.add(responses, 0, 1)
    Atomics.notify(responses, 0)
  }
  process.on('warning', warning => parentPort?.postMessage({ warning }))
  port.on('message', (request: Request) => {
    respond(request)
    const untilMs = performance.now() + blockMs
    for (let leftMs = blockMs; leftMs > 0; leftMs = untilMs - performance.now()) {
      const count = Atomics.load(requests, 0)
      const received = receiveMessageOnPort(port)
      if (received) respond(received.message as Request)
      else Atomics.wait(requests, 0, count, leftMs)
    }
  })
}
