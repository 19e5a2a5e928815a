/**
 * A request as bytes, encoded when the call is made. Later changes by the caller do not count, even if the request is
 * sent again. Its last field is the remaining time for the node. In a transaction, the field before is the first number
 * of its session that has no answer. Both are written at each sending.
 */
import type { Operation, ReadClaim } from '@synod/actors'
import { encode, encodeIfLossless } from '@synod/runtime/protocol'
import { socketLimits } from '../node/socket/socket-codes.ts'
import { DefiniteError } from './errors.ts'
import type { Session } from './session.ts'
import {
  checkOperationCount,
  checkValueSizes,
  maxUncheckedBytes,
  transactionTooLarge,
} from './size-limits.ts'
import type { CallSpan } from './tracing.ts'
import { type Fields, validationError } from './validation.ts'

export interface Request {
  readonly fields: Fields
  readonly bytes: Uint8Array
  /** The caller's names for values in operations that it did not write itself. */
  readonly names: readonly string[] | undefined
  /** The traceparent of the caller's span. */
  readonly trace: string | undefined
  /** @internal */
  readonly span: CallSpan | undefined
  /** Of a transaction. */
  readonly session: Pick<Session, 'firstIncomplete'> | undefined
  /** [CL23] The replication group whose leader the request follows. Set when it is routed. */
  group?: string | undefined
}

/** A placeholder for `deadlineMs`, the last field. It takes five bytes, and the last four are the number. */
export const toBeFilledIn = 2 ** 32 - 1
/** The same for `firstIncomplete`: nine bytes, and the last eight are the number. No node would accept it. */
export const floorToBeFilledIn = 0.5
/** The overhead of a frame, of each request in it (list headers, and the request's number) and of its trace. */
const headBytes = { frame: 5, request: 6, trace: 2 } as const
export const maxBytes = socketLimits.frameBytes - headBytes.frame

/** Throws a `DefiniteError` that explains why the request cannot be sent. */
export function requestOf(
  fields: Fields,
  names?: readonly string[],
  trace?: string,
  session?: Request['session'],
  span?: CallSpan,
): Request {
  const bytes = encodeIfLossless(fields) ?? encodeDoubtful(fields, names)
  const request: Request = { fields, names, bytes, trace, session, span, group: undefined }
  const { operations } = fields
  if (Array.isArray(operations)) {
    checkFrameLimits(request, operations)
    if (bytes.length > maxUncheckedBytes) checkValueSizes(operations)
  }
  if (spaceOf(request) <= maxBytes) return request
  const limit = `the limit is ${socketLimits.frameBytes}`
  throw new DefiniteError(`invalid: a request of ${bytes.length} bytes; ${limit}`)
}

/** [CL23] The request that ends the claim of a read. Undefined for all other requests. */
export function releaseOf({ fields }: Request): Request | undefined {
  const claim = fields.claim as ReadClaim | undefined
  return claim === undefined || claim.over
    ? undefined
    : requestOf({ ...fields, claim: { ...claim, over: true } })
}

/** [CL21] Only the key-value client passes a session. Its code for these errors is `SYNOD_DEFINITE`, and codes are stable. */
function checkFrameLimits(request: Request, operations: readonly Operation[]): void {
  try {
    checkOperationCount(operations)
    if (spaceOf(request) > maxBytes)
      throw transactionTooLarge(headBytes.frame + spaceOf(request), socketLimits.frameBytes)
  } catch (error) {
    throw request.session === undefined ? error : new DefiniteError(`invalid: ${(error as Error).message}`)
  }
}

/** A suspicious value may still be fine, for example an object without a prototype. */
function encodeDoubtful(fields: Fields, names: readonly string[] | undefined): Uint8Array {
  const flaw = validationError(fields, names)
  if (flaw !== undefined) throw new DefiniteError(`invalid: ${flaw}`)
  return encode(fields)
}

/** How many bytes a request takes in a frame. */
export function spaceOf({ bytes, trace }: Pick<Request, 'bytes' | 'trace'>): number {
  return headBytes.request + bytes.length + (trace === undefined ? 0 : headBytes.trace + trace.length)
}

export interface Numbered {
  readonly number: number
  readonly request: Request
  /** The time by which the node must have answered. */
  readonly nodeDue: number
}

/** Encodes a list of `[number, request]` or `[number, request, trace]` to be sent `now`. */
export function frameOf(requests: readonly Numbered[], now: number): Buffer {
  let space: number = headBytes.frame
  for (const { request } of requests) space += spaceOf(request)
  const frame = Buffer.allocUnsafe(space)
  frame[0] = 0xdd
  let at = frame.writeUInt32BE(requests.length, 1)
  for (const { number, request, nodeDue } of requests) {
    frame[at] = request.trace === undefined ? 0x92 : 0x93
    frame[at + 1] = 0xce
    at = frame.writeUInt32BE(number, at + 2)
    frame.set(request.bytes, at)
    at += request.bytes.length
    frame.writeUInt32BE(Math.max(1, Math.ceil(nodeDue - now)), at - 4)
    if (request.session !== undefined) frame.writeDoubleBE(request.session.firstIncomplete, at - 13)
    if (request.trace !== undefined) at = writeText(frame, at, request.trace)
  }
  return frame
}

/** Up to 255 characters, each of which is one byte. */
function writeText(frame: Buffer, at: number, text: string): number {
  frame[at] = 0xd9
  frame[at + 1] = text.length
  return at + headBytes.trace + frame.write(text, at + headBytes.trace, 'latin1')
}
