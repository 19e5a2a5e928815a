/** The worker thread that writes state files. It responds to each request, in order. */

import { createRequire } from 'node:module'
import { type MessagePort, workerData } from 'node:worker_threads'
import type Sqlite from 'better-sqlite3'
import { refillDescriptors, reserveDescriptors } from '../storage/descriptors.ts'
import { FileWriter, type WriterOptions, type WriterRequest } from './sqlite-writer.ts'

export interface WorkerData {
  readonly port: MessagePort
  /** The module of better-sqlite3. */
  readonly sqlitePath: string
  /** The number of responses, modulo 2^32, for a caller that blocks. */
  readonly responses: Int32Array
  /** 0 while the thread starts, 1 while it runs, 2 after its exit. */
  readonly phase: Int32Array
}

export interface WorkerMessage {
  readonly writerId: number
  readonly options: WriterOptions
  readonly request: WriterRequest
}

const { port, sqlitePath, responses } = workerData as WorkerData
const sqlite = createRequire(sqlitePath)(sqlitePath) as typeof Sqlite
const writers = new Map<number, FileWriter>()
reserveDescriptors(sqlitePath, 8)

port.on('message', ({ writerId, options, request }: WorkerMessage) => {
  refillDescriptors()
  const writer = writers.get(writerId) ?? new FileWriter(sqlite, options)
  if (request.type === 'close') writers.delete(writerId)
  else writers.set(writerId, writer)
  const response = writer.execute(request)
  port.postMessage(response, response.chunk ? [response.chunk.data.buffer as ArrayBuffer] : [])
  Atomics.add(responses, 0, 1)
  Atomics.notify(responses, 0)
})
