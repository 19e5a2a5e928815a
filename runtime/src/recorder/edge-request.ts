/** A request at an edge of the node, and its record. */
import type { BlockWriter } from './format/block-writer.ts'
import { flags, kinds } from './format/layout.ts'
import type { SubjectWriter } from './subjects.ts'

/** The edge fills in the end. Ids are lists of 32-bit words, because texts would cost more. */
export interface EdgeRequest {
  /** From `Recorder.number`. The events that the request asks for have it as their cause. */
  readonly event: number
  readonly beganMs: number
  endedMs: number
  /** Four words. */
  readonly trace: readonly number[]
  /** Two words: the request's own span, and the caller's. */
  readonly span: readonly number[]
  readonly parent: readonly number[] | undefined
  /** The caller's W3C `tracestate`. */
  readonly traceState?: string | undefined
  /** The caller asks to keep the trace. */
  readonly isSampled: boolean
  /** For example `POST /orders/checkout/:order_id`, or `transact` on the client socket. */
  readonly route: string
  /** With its keys, but without a query. */
  readonly path: string
  /** The first product of its User-Agent, for example `curl`. */
  readonly client: string
  /** The name of the caller's token. */
  readonly tokenName?: string | undefined
  /** Of HTTP, or 499 if the client did not wait for the answer; 0 on the client socket. */
  status: number
  /** `ok`, the type of the problem, or `gone` if the client did not wait. */
  outcome: string
  /** The id of its transaction, where the answer has one. */
  transaction: unknown
  /** What caused it, like `method wallets.withdraw`. */
  readonly label?: string | undefined
  /** The number of calls that shared its commit. It is recorded only with a label. */
  readonly sharedBy?: number | undefined
  /** Describes the error that its caller received. The text may quote values, so it is not in the request's record. */
  readonly describeError?: (() => string) | undefined
  /** It is retained like a failed request. */
  readonly isNotable?: boolean | undefined
}

const maxPathBytes = 200
/** W3C Trace Context §3.3.1.5 asks to propagate at least this much. */
const maxTraceStateBytes = 512
const noParent = [0, 0]

/** Writes the record of a request: into the detail, and into the list of requests. */
export function writeRequest(block: BlockWriter, subject: SubjectWriter, request: EdgeRequest): void {
  const { trace, span, parent = noParent, tokenName } = request
  // The record has one field for both.
  const client = tokenName === undefined ? request.client : `${request.client}@${tokenName}`
  block.reserve()
  const { words, at } = block
  words[at + 1] = request.event
  words[at + 2] = block.since(request.beganMs)
  words[at + 3] = Math.min((request.endedMs - request.beganMs) * 1_000, 2 ** 31 - 1)
  words[at + 4] = request.status
  for (let word = 0; word < 4; word++) words[at + 5 + word] = trace[word] ?? 0
  for (let word = 0; word < 2; word++) {
    words[at + 9 + word] = span[word] ?? 0
    words[at + 11 + word] = parent[word] ?? 0
  }
  words[at + 13] = block.text(request.route)
  words[at + 14] = block.text(request.outcome)
  words[at + 15] = client === '' ? 0 : block.text(client)
  subject.flags = request.isSampled ? flags.sampled : 0
  const next = block.bytes(at + 16, request.path, maxPathBytes)
  let end = subject.transaction(next, request.transaction)
  // These optional words follow the subject.
  if (request.traceState !== undefined)
    end = block.bytes(end, wholeEntries(request.traceState), maxTraceStateBytes)
  if (request.label !== undefined) {
    subject.flags |= flags.labelled
    words[end++] = request.sharedBy ?? 1
    words[end++] = block.text(request.label)
  }
  block.close(kinds.request, subject.flags, end)
}

/** A `tracestate` may be truncated only between its entries. */
function wholeEntries(state: string): string {
  return state.slice(0, Math.max(0, `${state},`.lastIndexOf(',', maxTraceStateBytes)))
}

const digits = Buffer.from('0123456789abcdef')
const bytes = Buffer.alloc(32)

/** Writes eight hexadecimal digits for each word, in ASCII. */
export function writeHex(words: readonly number[], to: Uint8Array, offset: number): void {
  let at = offset
  for (const word of words) {
    for (let shift = 28; shift >= 0; shift -= 4) to[at++] = digits[(word >>> shift) & 15] as number
  }
}

/** Up to four words as hexadecimal digits: the text form of trace and span ids. */
export function hexOf(words: readonly number[]): string {
  writeHex(words, bytes, 0)
  return bytes.toString('latin1', 0, 8 * words.length)
}
