/** The trace of a request: from its caller's `traceparent` (W3C Trace Context), or new. Any request may turn out slow, so each has one. */
import { randomBytes } from 'node:crypto'
import { writeHex } from '@synod/runtime/host'

/** Ids as lists of 32-bit words. */
export interface TraceContext {
  readonly trace: readonly number[]
  /** The span of the caller; undefined for a new trace. */
  readonly parent: readonly number[] | undefined
  /** The caller asks to keep the trace. */
  readonly isSampled: boolean
}

/** `<version>-<trace id>-<span id>-<flags>`; a later version may continue after another hyphen. */
const form = /^(?!ff)[\da-f]{2}-(?!0{32})[\da-f]{32}-(?!0{16})[\da-f]{16}-[\da-f]{2}(?:$|-)/
const version00Length = 55

/**
 * The parent id of a caller that requests sampling but records no span: "synod" in ASCII. W3C Trace Context requires an
 * id, and backends would report an invented one as a missing span.
 */
export const noParentId = '73796e6f64000000'
export const noParent: readonly number[] = [0, 8].map(at => wordAt(noParentId, at))

/** Returns undefined for an invalid one, which is ignored (W3C Trace Context §3.2). */
export function parseTraceparent(text: string): TraceContext | undefined {
  if (!form.test(text) || (text.startsWith('00') && text.length !== version00Length)) return undefined
  return {
    trace: [3, 11, 19, 27].map(at => wordAt(text, at)),
    parent: text.startsWith(noParentId, 36) ? undefined : [36, 44].map(at => wordAt(text, at)),
    isSampled: (Number.parseInt(text.slice(53, 55), 16) & 1) === 1,
  }
}

function wordAt(text: string, at: number): number {
  return Number.parseInt(text.slice(at, at + 8), 16) | 0
}

/** Filled in for each response. A text that is joined from parts would be copied once more when it is sent. */
const written = Buffer.alloc(version00Length, '0').fill('-', 2, 3).fill('-', 35, 36).fill('-', 52, 53)

export function traceparentOf(trace: readonly number[], span: readonly number[], isSampled: boolean): string {
  writeHex(trace, written, 3)
  writeHex(span, written, 36)
  written[54] = isSampled ? 0x31 : 0x30
  return written.toString('latin1')
}

/** Odd, so that different numbers stay different. */
const spread = [0x9e3779b1, 0x85ebca6b, 0xc2b2ae35, 0x27d4eb2f] as const

/**
 * New trace ids: random words for the process, and a counter that changes all of them. The Jaeger UI shows the first seven
 * digits only, and samplers decide by others.
 */
export class TraceIds {
  #random = randomWords()
  #count = 0

  next(): readonly number[] {
    this.#count = (this.#count + 1) | 0
    if (this.#count === 0) this.#random = randomWords()
    const count = this.#count
    const [first, second, third, last] = this.#random
    return [
      // Not 0, so no id is all zeros.
      first ^ Math.imul(count, spread[0]) || 1,
      second ^ Math.imul(count, spread[1]),
      third ^ Math.imul(count, spread[2]),
      last ^ Math.imul(count, spread[3]),
    ]
  }
}

function randomWords(): readonly [number, number, number, number] {
  const bytes = randomBytes(16)
  return [bytes.readInt32LE(0), bytes.readInt32LE(4), bytes.readInt32LE(8), bytes.readInt32LE(12)]
}
