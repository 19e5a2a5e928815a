/** Reads the body of a request within limits that are judged before the work. */
import { Readable, type Transform } from 'node:stream'
import { createGunzip, createInflate } from 'node:zlib'
import { limits } from '../limits.ts'

const unpackers: ReadonlyMap<string, () => Transform> = new Map([
  ['gzip', createGunzip],
  ['x-gzip', createGunzip],
  ['deflate', createInflate],
])

/** An answer to a request that is not served. */
export class UnservedRequest extends Error {
  readonly status: 400 | 413 | 415 | 503

  constructor(status: UnservedRequest['status'], message: string) {
    super(message)
    this.status = status
  }
}

const tooLarge = (maxBytes: number) =>
  new UnservedRequest(413, `the uncompressed body exceeds ${maxBytes >> 20} MiB: send smaller batches`)

/** Bytes of all bodies that are in memory now. */
let waiting = 0

/** Counts the bytes of a body that are in memory. Throws `UnservedRequest` if there are too many of all bodies. */
type Hold = (bytes: number) => void

/** Gives the unpacked body to `work`, and counts it as in memory until that has ended. */
export async function withBody<Result>(
  request: Request,
  maxBytes: number,
  work: (body: Buffer) => Result | Promise<Result>,
): Promise<Result> {
  const encoding = request.headers.get('content-encoding')?.trim().toLowerCase() || 'identity'
  const unpacker = unpackers.get(encoding)
  if (encoding !== 'identity' && unpacker === undefined) {
    throw new UnservedRequest(
      415,
      `content-encoding ${encoding.slice(0, 40)} is not supported: use gzip, or none`,
    )
  }
  let held = 0
  const hold = (bytes: number) => {
    if (waiting + bytes > Math.max(limits.waitingBytes, 2 * maxBytes))
      throw new UnservedRequest(503, 'too many concurrent requests: retry later')
    waiting += bytes
    held += bytes
  }
  try {
    const body = await read(request, maxBytes, hold)
    return await work(unpacker === undefined ? body : await unpack(body, unpacker(), maxBytes, hold))
  } finally {
    waiting -= held
  }
}

/** Reads on after the limit, but keeps nothing: many senders read no answer before they have sent everything. */
async function read(request: Request, maxBytes: number, hold: Hold): Promise<Buffer> {
  const declared = Number(request.headers.get('content-length') ?? 0)
  const maxReadBytes = maxBytes + limits.discardedBytes
  if (declared > maxReadBytes) throw tooLarge(maxBytes)
  let chunks: Uint8Array[] = []
  let size = 0
  for await (const chunk of request.body ?? []) {
    size += chunk.length
    if (size > maxReadBytes) break
    if (Math.max(size, declared) > maxBytes) chunks = []
    else {
      hold(chunk.length)
      chunks.push(chunk)
    }
  }
  if (Math.max(size, declared) > maxBytes) throw tooLarge(maxBytes)
  return Buffer.concat(chunks)
}

async function unpack(packed: Buffer, unpacker: Transform, maxBytes: number, hold: Hold): Promise<Buffer> {
  const chunks: Buffer[] = []
  let size = 0
  try {
    for await (const chunk of Readable.from([packed], { objectMode: false }).pipe(unpacker)) {
      size += chunk.length
      if (size > maxBytes) throw tooLarge(maxBytes)
      hold(chunk.length)
      chunks.push(chunk)
    }
  } catch (error) {
    if (error instanceof UnservedRequest) throw error
    throw new UnservedRequest(400, `cannot decompress the body: ${(error as Error).message}`)
  }
  return Buffer.concat(chunks)
}
