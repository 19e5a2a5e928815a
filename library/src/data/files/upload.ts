/** [FL1, FL2] Splits a body into chunks, and appends them to a new file. */
import { hash } from 'node:crypto'
import { DefiniteError, IndefiniteError, Unavailable } from '@synod/cluster/client/errors.ts'
import * as is from '@synod/cluster/config/option-rules.ts'
import { describeValue, optionCheck } from '@synod/cluster/config/unknown-options.ts'
import type { Log } from '@synod/cluster/node/logging/log.ts'
import { errorMessage, getOrCreate, supports, usageError } from '@synod/runtime/protocol'
import type { ActorCalls } from '../calls/actor-calls.ts'
import type { CallRunner } from '../calls/call-runner.ts'
import { CallMeter, type FunctionStats } from '../calls/function-stats.ts'
import type { Group } from '../groups/groups.ts'
import { checkKey, rowKey } from '../model/actors/keys.ts'
import type { Caller } from '../model/environment.ts'
import { labelOf, methodName } from '../model/function-names.ts'
import type { ListPorts } from '../queries/sources.ts'
import { CallQueue } from '../store/call-queue.ts'
import { FileRejected } from './model/errors.ts'
import { type FileWrite, fileActor } from './model/file-actor.ts'
import { fileIdLength, fileKey, fileLimits, fileType, type StoredFile } from './model/format.ts'
import { mediaTypeOf } from './model/headers.ts'

/** The options of `files.put`. */
export interface PutFileOptions {
  /** The name under which a browser saves the file: any text of up to 255 characters. */
  readonly name: string
  /** The media type, such as `image/png`. One that is empty or malformed becomes `application/octet-stream`. */
  readonly type: string
  /** The largest size to accept, at most 100 MiB. */
  readonly maxBytes: number
}

export interface UploadPorts {
  readonly listPorts: ListPorts
  readonly calls: CallRunner
  readonly actorCalls: ActorCalls
  readonly stats: FunctionStats | undefined
  readonly log: Log
}

type Body = AsyncIterable<Uint8Array> | null

const versionPollMs = 50
const anyText = is.required(is.rule('a string', value => typeof value === 'string'))
const checkPutOptions = optionCheck<PutFileOptions>('files.put', {
  name: anyText,
  type: anyText,
  maxBytes: is.required(is.integer(0, fileLimits.bytes)),
})

export class Uploads {
  readonly #ports: UploadPorts
  /** One for each group, so that an unavailable group delays no upload to another. */
  readonly #queues = new Map<Group, CallQueue>()

  constructor(ports: UploadPorts) {
    this.#ports = ports
  }

  /** It counts as one call of a function, however many chunks it has. */
  async put(tenant: string, body: Body, options: PutFileOptions): Promise<StoredFile> {
    const { stats, listPorts } = this.#ports
    const { nowMs, unique } = listPorts.store.environment
    const meter = stats && new CallMeter(stats, methodName(fileType, 'put'))
    const startMs = nowMs()
    try {
      checkUpload(tenant, body, options)
      const id = hash('sha256', unique(), 'base64url').slice(0, fileIdLength)
      return await this.#store(fileKey(tenant, id), id, body, options)
    } catch (error) {
      meter?.fail(error)
      throw error
    } finally {
      meter?.end(nowMs() - startMs)
    }
  }

  async #store(key: string, id: string, body: Body, options: PutFileOptions): Promise<StoredFile> {
    const { name, type, maxBytes } = options
    // It copies each piece, because a source may reuse its buffer.
    const buffer = Buffer.allocUnsafeSlow(Math.min(fileLimits.chunkBytes, maxBytes + 1))
    let [size, filled, index] = [0, 0, 0]
    try {
      for await (const piece of body ?? []) {
        if (!ArrayBuffer.isView(piece) || piece.BYTES_PER_ELEMENT !== 1)
          throw usageError(`files.put: the body must yield Uint8Arrays, not ${describeValue(piece)}`)
        size += piece.length
        if (size > maxBytes) throw new FileRejected('tooLarge', `the file exceeds ${maxBytes} bytes`)
        for (let at = 0; at < piece.length; ) {
          const part = piece.subarray(at, at + buffer.length - filled)
          buffer.set(part, filled)
          at += part.length
          filled = (filled + part.length) % buffer.length
          if (filled === 0) await this.#write(key, buffer, index++, null)
        }
      }
      const file = { id, name: name.toWellFormed(), type: mediaTypeOf(type), size }
      await this.#write(key, buffer.subarray(0, filled), index, file)
      return file
    } catch (error) {
      const isClusterDown = error instanceof Unavailable || error instanceof IndefiniteError
      if (index > 0 && !isClusterDown) await this.#discard(key)
      throw error
    }
  }

  #write(key: string, bytes: Buffer, index: number, file: StoredFile | null): Promise<unknown> {
    const { listPorts, actorCalls } = this.#ports
    const { groups, store } = listPorts
    const create = (): CallQueue => new CallQueue(store.environment.nowMs, 1)
    return this.#call(key, async caller => {
      await requireClusterVersion(listPorts, caller)
      // Only the chunk whose turn it is occupies the heap.
      return getOrCreate(this.#queues, groups.of(rowKey(fileType, key)), create).run(caller, () => {
        const args: FileWrite = { index, chunk: bytes.toString('base64'), file }
        return actorCalls.call(fileActor, key, { name: 'write', args }, caller)
      })
    })
  }

  /** The caller needs the error of the upload, not this one. */
  async #discard(key: string): Promise<void> {
    const { actorCalls, log } = this.#ports
    await this.#call(key, caller =>
      actorCalls.call(fileActor, key, { name: 'delete', args: null }, caller),
    ).catch((error: unknown) =>
      log('debug', `the failed upload ${key} stays until it expires: ${errorMessage(error)}`),
    )
  }

  #call(key: string, call: (caller: Caller) => Promise<unknown>): Promise<unknown> {
    const named = methodName(fileType, 'put')
    return this.#ports.calls.run(named.name, key, call, { label: labelOf(named) })
  }
}

/** [FL13] A new cluster raises its version only when its members have met, and a client learns that a moment later (LV6). */
async function requireClusterVersion({ store, clusterVersion }: ListPorts, { dueAt }: Caller): Promise<void> {
  const { environment } = store
  const untilMs = (environment.nowMs() + dueAt) / 2
  while (!supports(clusterVersion(), 'files')) {
    if (environment.nowMs() >= untilMs)
      throw new DefiniteError(
        'files need cluster version 9: finalize the upgrade with synod upgrade --confirm',
      )
    await environment.sleep(versionPollMs)
  }
}

function checkUpload(tenant: string, body: Body, options: PutFileOptions): void {
  checkKey(fileType, tenant, 'the tenant of files.put')
  if (tenant.includes('/'))
    throw usageError(
      "files.put: the tenant is the part of the owner's key before its first slash, such as 'acme'",
    )
  if (body !== null && typeof body?.[Symbol.asyncIterator] !== 'function')
    throw usageError(
      'files.put: the body must be a stream, such as request.body or new Blob([bytes]).stream()',
    )
  checkPutOptions(options ?? {})
  if (options.name.length > fileLimits.nameLength)
    throw new FileRejected('nameTooLong', `the name of the file exceeds ${fileLimits.nameLength} characters`)
}
