/** Requests on the client socket in the recording. */
import type { SessionAnswer, SessionRequest } from '@synod/actors'
import { hexOf } from '@synod/runtime/host'
import type { OpenRequest } from '../gateway/request-recorder.ts'
import type { SocketFailure } from './socket-frame.ts'

/** Notes the content of a valid request. Of several keys, the first stands for all. */
export function describe(open: OpenRequest, request: SessionRequest): void {
  open.route = request.type
  switch (request.type) {
    case 'transact':
      open.transaction = request.id
      open.path = pathOf(request.operations[0])
      return
    case 'read':
      open.path = pathOf(request.keys[0])
      return
    case 'scan':
      open.path = request.keyspace
      return
    case 'lookup':
      open.transaction = request.id
      open.path = pathOf(request)
      return
    // Each client asks for routes every second.
    default:
      open.isRecorded = false
  }
}

function pathOf(place: { readonly keyspace: string; readonly key?: string } | undefined): string {
  return place === undefined ? '' : `${place.keyspace}/${place.key ?? ''}`
}

/** Notes the outcome. Returns the answer for the client: an error also names the trace, and the page that shows it. */
export function concluded(
  open: OpenRequest,
  answer: SessionAnswer | SocketFailure,
  statusPage: string | undefined,
): unknown {
  open.outcome = outcomeOf(answer)
  if (open.outcome === 'ok' || !open.isRecorded) return answer
  return { ...answer, trace: hexOf(open.trace), ...(statusPage !== undefined && { statusPage }) }
}

/** Named like the problems over HTTP. */
const outcomes: Readonly<Record<string, string>> = {
  committed: 'ok',
  invalid: 'bad-request',
  conflictingRequest: 'conflicting-request',
  insufficientStorage: 'insufficient-storage',
  unknown: 'outcome-unknown',
}

function outcomeOf(answer: SessionAnswer | SocketFailure): string {
  if (answer.type === 'routes') return 'ok'
  const { status } = answer.type === 'transacted' ? answer.outcome : answer
  return outcomes[status] ?? status
}
