/** The worker thread that writes state files. It responds to each request, in order. */

import { createRequire } from 'node:module'
import { workerData } from 'node:worker_threads'
import type Sqlite from 'better-sqlite3'
import { refillDescriptors, reserveDescriptors } from '../storage/descriptors.ts'
import { serve, type WorkerData } from '../storage/thread-server.ts'
import { FileWriter } from './sqlite/writer.ts'
import type { WriterOptions, WriterRequest, WriterResponse } from './writer-protocol.ts'

export interface WorkerMessage {
  readonly writerId: number
  readonly options: WriterOptions
  readonly request: WriterRequest
}

const { sqlitePath } = workerData as WorkerData
const sqlite = createRequire(sqlitePath)(sqlitePath) as typeof Sqlite
const writers = new Map<number, FileWriter>()
reserveDescriptors(sqlitePath, 8)

serve<WorkerMessage, WriterResponse>(
  ({ writerId, options, request }) => {
    refillDescriptors()
    const writer = writers.get(writerId) ?? new FileWriter(sqlite, options)
    if (request.type === 'close') writers.delete(writerId)
    else writers.set(writerId, writer)
    return writer.execute(request)
  },
  { transferred: ({ chunk }) => (chunk ? [chunk.data.buffer as ArrayBuffer] : []) },
)
