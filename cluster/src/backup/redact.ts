/** [BU29] Removes keys and values from the responses that a group stores for the retries of sessions. */
import type { Outcome } from '@synod/actors'
import { decode, encode } from '@synod/runtime/protocol'

type Entry = readonly [table: string, name: string, value: unknown]

interface StoredResponse {
  readonly outcome?: Outcome
  /** Set if the request had an `Idempotency-Key`, whose response must not change (BU5). */
  readonly retainUntilMs?: number
}

/** `entries`: of a snapshot chunk. */
export function redactResponses(entries: Uint8Array): Uint8Array {
  // Most chunks have no responses, and need not be decoded.
  if (!Buffer.from(entries.buffer, entries.byteOffset, entries.length).includes('outcome')) return entries
  return encode(
    (decode(entries) as Entry[]).map(([table, name, value]) => [
      table,
      name,
      table === 'r/' ? redact(value as StoredResponse) : value,
    ]),
  )
}

/** The same for the encoded rows of a state file, by prefix. */
export const responseEdits = {
  'r/'(value: Uint8Array): Uint8Array {
    const response = decode(value) as StoredResponse
    const redacted = redact(response)
    return redacted === response ? value : encode(redacted)
  },
}

function redact(response: StoredResponse): StoredResponse {
  const { outcome, retainUntilMs } = response
  if (retainUntilMs !== undefined) return response
  if (outcome?.status === 'refused') {
    return {
      ...response,
      outcome: { ...outcome, detail: 'the request was rejected before the cluster was restored' },
    }
  }
  const hasValues =
    outcome?.status === 'committed' &&
    outcome.results.some(result => 'value' in result || 'entries' in result)
  if (!hasValues) return response
  const detail =
    'the transaction committed before the cluster was restored, and its results are no longer stored'
  return { ...response, outcome: { status: 'expired', committed: true, detail } }
}
