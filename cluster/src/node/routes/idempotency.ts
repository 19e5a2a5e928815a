/**
 * `Idempotency-Key`: a write that carries one runs at most once, on whichever nodes it is retried. By the header's draft
 * (draft-ietf-httpapi-idempotency-key-header) its value is a string of RFC 9651, in quotes. Many clients leave them out.
 */

import { createHash } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import { anchorKey, explicitRetentionMs, type TxId } from '@synod/actors'
import type { Context } from 'hono'
import { principalIn, requestOf } from '../gateway/http-request.ts'
import { askSession, type GatewayNode, type ServiceReply, type TransactingNode } from '../gateway/node.ts'
import { isReadOnly } from '../gateway/principal.ts'
import { HttpProblem } from '../gateway/problem.ts'

/** The default of `idempotency.retentionMs`. */
export const retentionMs = 7 * 24 * 60 * 60 * 1_000

export interface Idempotency {
  readonly id: TxId
  readonly fingerprint: string
  readonly retainMs: number
}

const name = 'idempotency-key'

/** Without quotes. Throws `HttpProblem` if the header is invalid. */
export function idempotencyKey(c: Context): string | undefined {
  const text = c.req.header(name)
  if (text === undefined) return undefined
  refuseSeveral(c)
  return keyIn(text)
}

/** The id depends only on the `Authorization` header and the key, the fingerprint on the whole request. */
export async function idempotency(
  c: Context,
  retainMs: number = retentionMs,
): Promise<Idempotency | undefined> {
  const key = idempotencyKey(c)
  if (key === undefined) return undefined
  return {
    id: idOf(c.req.header('authorization') ?? '', key),
    fingerprint: digest(c.req.method, c.req.path, await c.req.text()),
    retainMs: explicitRetentionMs(retainMs),
  }
}

/**
 * The same for a request that is about to run. [GW31, GW39] Releases derive different IDs from one key. If any of them
 * has a record, that ID is used, so that a retry across an upgrade finds the response.
 */
export async function recordedIdempotency(
  c: Context,
  node: TransactingNode,
  deadlineMs: number,
): Promise<ServiceReply<Idempotency | undefined>> {
  const result = await idempotency(c, node.idempotencyRetentionMs)
  const text = c.req.header(name)
  if (result === undefined || text === undefined) return { status: 'answered', result }
  // Its requests have no effect, so a retry can run again.
  if (isReadOnly(principalIn(c))) return { status: 'answered', result: undefined }
  const key = keyIn(text)
  const spellings = [key, text]
  const caller = principalIn(c)?.name
  const headers = [
    c.req.header('authorization') ?? '',
    ...(caller === 'operator' ? (node.operatorTokens ?? []).map(token => `Bearer ${token}`) : []),
  ]
  // A new request is recorded under the first ID.
  const ids = [...new Set(headers)].flatMap(header => [...new Set(spellings)].map(one => idOf(header, one)))
  // [GW39] It has three parts, so no header yields the same ID.
  if (caller === 'operator' || caller === 'access') ids.unshift(idOf('built-in', caller, key))
  const [newId = result.id, ...otherIds] = ids
  // [GW39] Up to 0.8.0, the operator's programs needed no token. Anyone can record such a key through the open shop,
  // so it counts only for the identical request.
  const anonymousIds = caller === 'operator' ? [...new Set(spellings)].map(one => idOf('', one)) : []
  for (const id of [...otherIds, ...anonymousIds]) {
    const fingerprint = anonymousIds.includes(id) ? result.fingerprint : undefined
    const found = await hasRecord(c, node, id, deadlineMs, fingerprint)
    if (found.status !== 'answered') return found
    if (found.result) return { status: 'answered', result: { ...result, id } }
  }
  return { status: 'answered', result: { ...result, id: newId } }
}

/** Whether the request has an `Idempotency-Key` with a recorded outcome. */
export async function isRetry(
  c: Context,
  node: TransactingNode,
  deadlineMs: number,
): Promise<ServiceReply<boolean>> {
  const keyed = await recordedIdempotency(c, node, deadlineMs)
  if (keyed.status !== 'answered') return keyed
  return keyed.result
    ? hasRecord(c, node, keyed.result.id, deadlineMs)
    : { status: 'answered', result: false }
}

/** With `fingerprint`, the record of a different request does not count. */
async function hasRecord(
  c: Context,
  node: TransactingNode,
  id: TxId,
  deadlineMs: number,
  fingerprint?: string,
): Promise<ServiceReply<boolean>> {
  const lookup = { type: 'lookup', id, ...anchorKey(node.anchors, id), deadlineMs } as const
  const asked = await askSession(node, fingerprint ? { ...lookup, fingerprint } : lookup, requestOf(c))
  if (asked.status !== 'answered') return asked
  if (asked.result.type !== 'transacted') throw new Error(`a lookup was answered with ${asked.result.type}`)
  const { outcome } = asked.result
  switch (outcome.status) {
    // The group knows nothing of such a request.
    case 'unavailable':
    case 'conflictingRequest':
      return { status: 'answered', result: false }
    case 'overloaded':
      return { status: 'overloaded', detail: outcome.detail }
    case 'unknown':
      return { status: 'unavailable', detail: `${outcome.detail}, so this request was not started` }
    default:
      return { status: 'answered', result: true }
  }
}

/**
 * [GW37] Sends a request with `ask`. If the node rejects it for lack of memory or disk, but its key already has a
 * recorded outcome, the request is a retry and is admitted.
 */
export async function admitRetries<Result>(
  c: Context,
  node: TransactingNode,
  { id, deadlineMs }: { readonly id?: TxId | undefined; readonly deadlineMs: number },
  ask: (node: GatewayNode) => Promise<ServiceReply<Result>>,
): Promise<ServiceReply<Result>> {
  const reply = await ask(node)
  if (reply.status !== 'insufficientStorage' || id === undefined) return reply
  const lookup = { type: 'lookup', id, ...anchorKey(node.anchors, id), deadlineMs } as const
  const found = await askSession(node, lookup, requestOf(c))
  if (found.status !== 'answered') return found
  if (found.result.type !== 'transacted') throw new Error(`a lookup was answered with ${found.result.type}`)
  const { outcome } = found.result
  switch (outcome.status) {
    // The group has no record of the key.
    case 'unavailable':
      return reply
    case 'overloaded':
    case 'unknown':
      return { status: 'unavailable', detail: `${outcome.detail}, so this request was not started` }
    default:
      return ask({ ...node, capacityErrorFor: () => undefined })
  }
}

/** With escapes and, as RFC 9651 allows them, parameters. Characters beyond ASCII are taken, too. */
const quoted = /^"((?:[^"\\]|\\["\\])*)"(?:;.*)?$/

/** [GW31] The name under which a request is recorded: without quotes, so that both ways to write it meet. */
function keyIn(text: string): string {
  const key = text.startsWith('"') ? quoted.exec(text)?.[1]?.replace(/\\(.)/g, '$1') : text
  if (key === undefined) {
    throw new HttpProblem(
      'Idempotency-Key begins with a quote, but is not a valid quoted string such as "8e03978e" (RFC 9651)',
    )
  }
  if (key.length < 1 || key.length > 255) {
    throw new HttpProblem(`Idempotency-Key has ${key.length} characters: use 1 to 255`)
  }
  return key
}

/** Node joins them, and the result would be a key of its own. */
function refuseSeveral(c: Context): void {
  const { incoming } = (c.env ?? {}) as { readonly incoming?: Partial<IncomingMessage> }
  const count = incoming?.headersDistinct?.[name]?.length ?? 1
  if (count > 1) throw new HttpProblem(`the request has ${count} Idempotency-Key headers: send only one`)
}

export function idOf(...parts: readonly string[]): TxId {
  return { session: `key.${digest(...parts)}`, sequence: 1 }
}

function digest(...parts: readonly string[]): string {
  const hash = createHash('sha256')
  for (const part of parts) hash.update(`${part.length}:`).update(part)
  return hash.digest('base64url').slice(0, 27)
}
