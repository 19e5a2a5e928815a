/** The input on the client socket: frames of `[number, request]`, and the requests in them. */
import { decodeReceived } from '@synod/runtime/protocol'
import { z } from 'zod'
import {
  keySchema,
  operationsSchema,
  prefixSchema,
  rowKeySchema,
  rowOperationsSchema,
} from '../gateway/operations.ts'
import { socketLimits } from './socket-codes.ts'

const name = z.string().min(1).max(63)
const key = keySchema
const deadlineMs = z.number().positive().max(600_000)
const maxAgeMs = z.number().min(0).optional()
const txId = z.strictObject({ session: z.string().min(1).max(128), sequence: z.int().min(1) })
export const requestSchema = z.discriminatedUnion('type', [
  z.strictObject({
    type: z.literal('transact'),
    operations: operationsSchema,
    id: txId,
    firstIncomplete: z.int().min(0),
    deadlineMs,
  }),
  z.strictObject({
    type: z.literal('read'),
    keys: z
      .array(z.strictObject({ keyspace: name, key }))
      .min(1)
      .max(1_000),
    maxAgeMs,
    claim: z
      .strictObject({
        holder: z.string().min(1).max(128),
        triedMs: z.number().min(0).max(600_000),
        over: z.literal(true).optional(),
      })
      .optional(),
    deadlineMs,
  }),
  z.strictObject({
    type: z.literal('scan'),
    keyspace: name,
    prefix: prefixSchema,
    after: prefixSchema.optional(),
    limit: z.int().min(1).max(1_000),
    maxAgeMs,
    deadlineMs,
  }),
  z.strictObject({ type: z.literal('lookup'), id: txId, keyspace: name, key, deadlineMs }),
  z.strictObject({ type: z.literal('routes'), deadlineMs }),
])

const [transact, read, scan, ...others] = requestSchema.options
/** On the members of an application: longer keys, and reads that a commit validates. */
export const applicationRequestSchema = z.discriminatedUnion('type', [
  transact.extend({ operations: rowOperationsSchema }),
  read.extend({
    keys: z
      .array(z.strictObject({ keyspace: name, key: rowKeySchema.min(1) }))
      .min(1)
      .max(10_000),
    fast: z.boolean().optional(),
  }),
  scan.extend({ prefix: rowKeySchema, after: rowKeySchema.optional() }),
  ...others,
])

/** `context`: the caller's trace, and what caused the request (request-context.ts). */
export type RequestFrame = readonly (readonly [number: number, request: unknown, context?: string])[]

/** Returns undefined if the data is not a frame. */
export function readFrame(data: Buffer): RequestFrame | undefined {
  try {
    const frame = decodeReceived(data)
    return isFrame(frame) ? frame : undefined
  } catch {
    return undefined
  }
}

function isFrame(frame: unknown): frame is RequestFrame {
  return Array.isArray(frame) && frame.length <= socketLimits.inFrame && frame.every(isNumbered)
}

function isNumbered(entry: unknown): boolean {
  if (!Array.isArray(entry) || !Number.isSafeInteger(entry[0])) return false
  return entry.length === 2 || (entry.length === 3 && typeof entry[2] === 'string')
}

/** The answer to a request that reached no session. */
export interface SocketFailure {
  readonly type: 'failed'
  readonly status: 'unavailable' | 'overloaded' | 'insufficientStorage' | 'unknown' | 'invalid'
  readonly detail: string
}
