/** Validates the messages of a client, and establishes its caller (SPEC.md, LQ11 to LQ13). */

import { IndefiniteError, Unavailable } from '@synod/cluster/client/errors.ts'
import { errorMessage, usageError } from '@synod/runtime/protocol'
import { type ClientMessage, type Failure, oldestRevision, protocolVersion } from '../browser/protocol.ts'
import type { LiveCaller } from './definition.ts'
import type { EndpointLog } from './endpoint-log.ts'
import type { LiveRequest, ServeOptions } from './options.ts'
import type { Api } from './outcomes.ts'

export type Authenticate = ServeOptions<unknown, LiveCaller>['authenticate']

type Check = (value: unknown) => boolean

const isText: Check = value => typeof value === 'string'
const isName: Check = value => typeof value === 'string' && value.length <= 200
const isKey: Check = value => typeof value === 'string' && /^[\w-]{8,64}$/.test(value)
const isCount: Check = value => Number.isSafeInteger(value) && (value as number) > 0
const isBoolean: Check = value => typeof value === 'boolean'

const fieldsByType: {
  readonly [Message in ClientMessage as Message['type']]: Record<Exclude<keyof Message, 'type'>, Check>
} = {
  hello: {
    version: value => value === protocolVersion,
    revision: value => Number.isSafeInteger(value) && (value as number) >= oldestRevision,
    token: value => value === undefined || isText(value),
  },
  authenticate: { token: isText },
  subscribe: { id: Number.isSafeInteger, name: isName, args: isText, isBatched: isBoolean },
  unsubscribe: { id: Number.isSafeInteger },
  mutate: {
    key: isKey,
    name: isName,
    args: isText,
    expiresAt: Number.isFinite,
    isInDoubt: isBoolean,
    client: isKey,
    sequence: Number.isSafeInteger,
    isOrdered: isBoolean,
  },
  abandon: { key: isKey },
  join: {
    id: Number.isSafeInteger,
    name: isName,
    args: isText,
    secret: isKey,
    generation: isCount,
    state: isText,
  },
  set: { id: Number.isSafeInteger, state: isText },
  emit: { id: Number.isSafeInteger, number: isCount, event: isText },
  leave: { id: Number.isSafeInteger },
  pong: { nonce: isText },
}

/** Returns the message, or why it is invalid. */
export function parseMessage(text: string): ClientMessage | string {
  let message: ClientMessage | null
  try {
    message = JSON.parse(text)
  } catch (error) {
    return `a message is not JSON: ${errorMessage(error)}`
  }
  if (typeof message?.type !== 'string' || !Object.hasOwn(fieldsByType, message.type))
    return 'a message has an unknown type: use createClient from synod/browser'
  for (const [name, isValid] of Object.entries(fieldsByType[message.type]))
    if (!isValid(Reflect.get(message, name)))
      return `a message of type ${message.type} has an invalid ${name}: reload the page`
  return message
}

export interface Identity {
  readonly caller: LiveCaller
  readonly expiresAtMs: number
}

export interface Authenticator {
  readonly authenticate: Authenticate
  readonly api: Api
  readonly log: EndpointLog
}

/** Never rejects. */
export async function identify(
  { authenticate, log }: Authenticator,
  request: LiveRequest,
): Promise<Identity | Failure> {
  try {
    const caller = await authenticate(request)
    if (!caller) return { code: 'UNAUTHENTICATED', message: 'the server has refused the credentials' }
    const { user, expiresAt } = caller
    const expiresAtMs = Number(expiresAt ?? Number.POSITIVE_INFINITY)
    if (typeof user !== 'string' || !/^[^/].{0,511}$/s.test(user) || !user.isWellFormed())
      throw usageError(
        'authenticate must return a user: a string of 1 to 512 characters that does not start with /',
      )
    if (Number.isNaN(new Date(Math.min(expiresAtMs, 0)).getTime()))
      throw usageError('expiresAt must be a date, or a time in Unix milliseconds')
    return expiresAtMs > Date.now() ? { caller, expiresAtMs } : expired(expiresAtMs)
  } catch (error) {
    if (error instanceof Unavailable || error instanceof IndefiniteError)
      return { code: 'UNAVAILABLE', message: 'the server cannot check the credentials at present' }
    const failure = log.failureOf(error, 'authentication')
    // An outage of the session store must not sign pages out.
    return { ...failure, code: failure.code === 'REJECTED' ? 'UNAUTHENTICATED' : 'UNAVAILABLE' }
  }
}

/** The date reveals an `expiresAt` in seconds. */
export function expired(expiresAtMs: number): Failure {
  return {
    code: 'UNAUTHENTICATED',
    message: `the credentials expired at ${new Date(expiresAtMs).toISOString()}`,
  }
}
