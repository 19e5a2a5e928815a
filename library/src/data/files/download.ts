/** [FL8] Responds with an attached file. Its chunks are read as the receiver consumes them. */
import { DefiniteError } from '@synod/cluster/client/errors.ts'
import { usageError } from '@synod/runtime/protocol'
import type { CallRunner } from '../calls/call-runner.ts'
import type { Actor } from '../model/actors/definition.ts'
import { keyspace, rowKey } from '../model/actors/keys.ts'
import { type Row, treeIn } from '../model/actors/row.ts'
import type { Caller } from '../model/environment.ts'
import { functionName, labelOf } from '../model/function-names.ts'
import { fetchEntries } from '../queries/entries.ts'
import type { ListPorts } from '../queries/sources.ts'
import { checkOwner } from './model/attachments.ts'
import { fileActor } from './model/file-actor.ts'
import {
  chunkField,
  type FileState,
  fileKey,
  fileLimits,
  fileRow,
  isFileId,
  listsFile,
  ownerIn,
  type StoredFile,
} from './model/format.ts'
import { type Download, downloadOf } from './model/headers.ts'

export interface DownloadPorts {
  readonly listPorts: ListPorts
  readonly calls: CallRunner
}

/** A stalled download holds no more than this. */
const chunksPerRead = 2
const callName = 'synod.file.respond'

export async function respond(
  ports: DownloadPorts,
  owner: Actor,
  key: string,
  id: string,
  request: Request,
): Promise<Response> {
  checkOwner('files.respond', owner, key, id)
  if (typeof request?.headers?.get !== 'function')
    throw usageError('files.respond: the last argument must be a standard Request, such as c.req.raw in Hono')
  const read = (caller: Caller): Promise<StoredFile | undefined> =>
    attachedFile(ports, rowKey(owner.type, key), id, caller)
  const file = await ports.calls.run(callName, key, read, { function: functionName('query', callName) })
  const { status, headers, bytes } = downloadOf(file, request)
  return new Response(bytes && bodyOf(ports, fileKey(key, id), bytes), { status, headers: { ...headers } })
}

async function attachedFile(
  { listPorts: { store } }: DownloadPorts,
  owner: string,
  id: string,
  caller: Caller,
): Promise<StoredFile | undefined> {
  if (!isFileId(id)) return undefined
  const row = fileRow(owner, id)
  const [list, own] = await store.readRows(
    [owner, row].map(key => ({ keyspace, key })),
    caller,
  )
  if (!listsFile(list?.value, row) || ownerIn(own?.value) !== owner) return undefined
  return (treeIn(own?.value as unknown as Row) as FileState).file ?? undefined
}

function bodyOf(
  { listPorts, calls }: DownloadPorts,
  key: string,
  { start, end }: NonNullable<Download['bytes']>,
): ReadableStream<Uint8Array> {
  const { chunkBytes } = fileLimits
  const details = { label: labelOf(functionName('query', callName)) }
  let offset = start
  const pull = async (controller: ReadableStreamDefaultController<Uint8Array>): Promise<void> => {
    if (offset === end) return controller.close()
    const first = Math.floor(offset / chunkBytes)
    const page = { after: first - 1, limit: Math.min(chunksPerRead, Math.ceil(end / chunkBytes) - first) }
    const read = (caller: Caller) =>
      fetchEntries(listPorts, { actor: fileActor, key, field: chunkField }, page, caller)
    const { entries } = await calls.admit(callName, key, read, undefined, details)
    const before = offset
    for (const { index, value } of entries) {
      // A salvaged backup can lack a chunk (BU73).
      if (index !== Math.floor(offset / chunkBytes)) break
      const base = index * chunkBytes
      const part = Buffer.from(value as string, 'base64').subarray(offset - base, end - base)
      offset += part.length
      controller.enqueue(part)
    }
    if (offset === before)
      throw new DefiniteError(
        `the download of ${key} ended at byte ${offset}: the file was deleted, or is incomplete`,
      )
  }
  return new ReadableStream({ pull }, { highWaterMark: 0 })
}
