/** A link over the client socket of a member. */
import { Connection } from '@synod/cluster/client/connection.ts'
import { Refused } from '@synod/cluster/client/errors.ts'
import type { ClientTls } from '@synod/cluster/client/options.ts'
import type { Done } from '@synod/cluster/client/pending.ts'
import { type Request, requestOf, toBeFilledIn } from '@synod/cluster/client/request.ts'
import { type CallSpan, callerTrace } from '@synod/cluster/client/tracing.ts'
import type { LeaderReport } from '@synod/cluster/node/socket/leaders.ts'
import { assert } from '@synod/runtime/protocol'
import type { ClientRequest, MemberResponse } from '../../data/groups/remote/client-protocol.ts'
import { messageOf } from '../../runs/journal/errors.ts'
import type { Link } from './member-pool.ts'

const remedy = 'create one with synod token create NAME --write app'
const denials: Readonly<Record<string, string>> = {
  401: `the token is invalid, disabled, revoked or expired: ${remedy}; after a restore, run synod token enable --all, and restart this client`,
  403: `the token has no keyspace permissions: ${remedy}`,
}

export class SocketLink implements Link {
  leaders: LeaderReport | undefined
  readonly #connection: Connection
  /** A `Connection` dials again after a loss, but a link closes it first, because each socket needs its own handshake. */
  #phase: 'connecting' | 'open' | 'closed' = 'connecting'
  #trouble: string | undefined

  constructor(url: string, token: string, tls: ClientTls | undefined, onReport?: () => void) {
    const onChange = ({ isOpen, trouble }: Connection): void => {
      if (isOpen) {
        assert(this.#phase === 'connecting', 'a link opens only once, and not after it has closed')
        this.#phase = 'open'
        return
      }
      this.#trouble =
        trouble?.replace('connect(urls, { ca })', 'connect({ ca })') ?? `${url}: connection lost`
      this.close()
    }
    this.#connection = new Connection(url, token, onChange, tls, report => {
      assert(this.#phase === 'open', 'only an open link receives leader reports')
      this.leaders = report
      onReport?.()
    })
  }

  get isClosed(): boolean {
    return this.#phase === 'closed'
  }

  get receivedBytes(): number {
    return this.#connection.receivedBytes
  }

  request(
    request: ClientRequest,
    timeoutMs: number,
    span?: CallSpan,
    maxWaitMs = 0,
    context: string | undefined = span && callerTrace(span),
  ): Promise<MemberResponse> {
    return new Promise(resolve => {
      const encoded = encode(request, span, context)
      if ('type' in encoded) return resolve(encoded)
      const done: Done = answer => {
        const response = answer as MemberResponse
        if (response.type !== 'noAnswer') return resolve(response)
        const detail = denials[this.#connection.rejectedWith ?? '']
        resolve(detail === undefined ? { ...response, trouble: this.#trouble } : { type: 'denied', detail })
      }
      const nowMs = performance.now()
      this.#connection.call(encoded, nowMs + timeoutMs, done, nowMs + maxWaitMs)
    })
  }

  flush(): void {
    this.#connection.flush()
  }

  close(): void {
    if (this.isClosed) return
    this.#phase = 'closed'
    this.#connection.close()
  }
}

/** Returns the rejection if the request exceeds a limit of the socket. */
function encode(
  request: ClientRequest,
  span: CallSpan | undefined,
  context: string | undefined,
): Request | MemberResponse {
  // The deadline must be the last field.
  const { deadlineMs: _, ...fields } = { deadlineMs: 0, ...request }
  try {
    return requestOf({ ...fields, deadlineMs: toBeFilledIn }, undefined, context, undefined, span)
  } catch (error) {
    if (error instanceof Refused) {
      const { reason, operation, message: detail } = error
      return { type: 'transacted', outcome: { status: 'refused', reason, operation, detail } }
    }
    const detail = `a client cannot send this request (${messageOf(error)}); no changes were applied`
    return { type: 'failed', status: 'invalid', detail }
  }
}
