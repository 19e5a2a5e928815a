/** [DF27] Connects state files to their writers, in the worker thread or in this one. */

import Sqlite from 'better-sqlite3'
import { hasFreeDescriptors } from '../storage/descriptors.ts'
import { type StorageThread, startThread, ThreadEnded, threadDescriptors } from '../storage/thread.ts'
import { FileWriter } from './sqlite/writer.ts'
import type { WorkerMessage } from './worker.ts'
import type { WriterOptions, WriterRequest, WriterResponse } from './writer-protocol.ts'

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
let shared: StorageThread<WorkerMessage, WriterResponse> | undefined
let lastWriterId = 0

/** Undefined if this process cannot start the worker, or has too few descriptors for it. */
export function backgroundWriter(options: WriterOptions): WriterClient | undefined {
  if (!hasFreeDescriptors(threadDescriptors)) return undefined
  if (shared === undefined || shared.ended !== undefined) shared = startThread('storage')
  const thread = shared
  if (thread === undefined) return undefined
  const writerId = ++lastWriterId
  let isOpen = true
  thread.acquire()
  const prepare = (request: WriterRequest): [WorkerMessage, ArrayBuffer[]] => {
    if (request.type === 'close' && isOpen) thread.release()
    isOpen &&= request.type !== 'close'
    return [{ writerId, options, request }, request.type === 'write' ? [request.batch.data] : []]
  }
  const responseOf = (result: WriterResponse | ThreadEnded): WriterResponse =>
    result instanceof ThreadEnded ? failure(result.messageFor(options.path)) : result
  return {
    isLocal: false,
    send: (request, callback) =>
      thread.send(...prepare(request), (result, isBlocked) => {
        // A microtask runs before the next message event, so responses keep their order.
        if (isBlocked) queueMicrotask(() => callback(responseOf(result)))
        else callback(responseOf(result))
      }),
    call: request => responseOf(thread.call(...prepare(request))),
  }
}

function failure(message: string): WriterResponse {
  const lacksDescriptors = /E[MN]FILE|too many open/i.test(message) || !hasFreeDescriptors(threadDescriptors)
  return { error: { message, isCorrupt: false, lacksDescriptors } }
}
