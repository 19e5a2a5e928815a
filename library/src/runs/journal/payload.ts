/** The arguments or the result of a job as a text, which a replica copies, measures and compares much faster than a tree. */
import type { Json } from '@synod/runtime/protocol'
import { decodeRecord, encodeRecord } from '../../data/model/values/tags.ts'
import type { StoredTrace } from './journal-format.ts'

export interface Payload {
  readonly value?: Json | undefined
  /** With the arguments: the span that has started the job. */
  readonly trace?: StoredTrace | undefined
}

export function encodePayload(payload: Payload): string {
  return JSON.stringify(encodeRecord(payload))
}

export function decodePayload(encoded: string | undefined): Payload {
  return encoded ? decodeRecord(JSON.parse(encoded)) : {}
}
