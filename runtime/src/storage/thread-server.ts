/** The worker's side of a `StorageThread`. */
import { type MessagePort, parentPort, workerData } from 'node:worker_threads'

export interface WorkerData {
  readonly port: MessagePort
  /** The module of better-sqlite3. */
  readonly sqlitePath: string
  /** The number of responses, modulo 2^32, for a caller that blocks. */
  readonly responses: Int32Array
  /** 0 while the thread starts, 1 while it runs, 2 after its exit. */
  readonly phase: Int32Array
}

/** Responds to each request, in order. `transferred` names the buffers that a response takes along. */
export function serve<Request, Response>(
  execute: (request: Request) => Response,
  transferred: (response: Response) => ArrayBuffer[] = () => [],
): void {
  const { port, responses } = workerData as WorkerData
  process.on('warning', warning => parentPort?.postMessage(warning))
  port.on('message', (request: Request) => {
    const response = execute(request)
    port.postMessage(response, transferred(response))
    Atomics.add(responses, 0, 1)
    Atomics.notify(responses, 0)
  })
}
