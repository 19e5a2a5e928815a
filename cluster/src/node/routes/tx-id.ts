/** A transaction's id as clients see it: opaque, safe in URLs, and enough to find the group that coordinated it. */

import { createHmac, timingSafeEqual } from 'node:crypto'
import type { TxId } from '@synod/actors'
import { z } from 'zod'
import { type Principal, scopeOf } from '../gateway/principal.ts'
import { forbidden, HttpProblem } from '../gateway/problem.ts'

export interface Handle {
  readonly id: TxId
  /** The first key of the operations. Its shard keeps the record. */
  readonly keyspace: string
  readonly key: string
}

const shape = z.tuple([z.string().max(128), z.int().min(0), z.string().max(64), z.string().max(512)])

/** [TK4] IDs are predictable, so those issued to a token with keyspace permissions carry a signature. */
export function writeHandle({ id, keyspace, key }: Handle, principal?: Principal): string {
  return signed(
    Buffer.from(JSON.stringify([id.session, id.sequence, keyspace, key])).toString('base64url'),
    principal,
  )
}

function signed(text: string, principal: Principal | undefined): string {
  const scope = scopeOf(principal)
  if (scope === undefined) return text
  return `${text}.${createHmac('sha256', scope.signingKey).update(text).digest('base64url').slice(0, 22)}`
}

export function readHandle(handle: string, principal?: Principal): Handle {
  const [text = ''] = handle.split('.', 1)
  const scope = scopeOf(principal)
  if (scope !== undefined) {
    const [given, expected] = [Buffer.from(handle), Buffer.from(signed(text, principal))]
    if (given.length !== expected.length || !timingSafeEqual(given, expected)) {
      const detail = `this transaction ID was not issued to token ${scope.name}; use the token that ran the transaction, or an operator token`
      throw forbidden(detail)
    }
  }
  try {
    const [session, sequence, keyspace, key] = shape.parse(
      JSON.parse(Buffer.from(text, 'base64url').toString()),
    )
    return { id: { session, sequence }, keyspace, key }
  } catch {
    throw new HttpProblem(`${JSON.stringify(handle.slice(0, 80))} is not a transaction id of this cluster`)
  }
}
