/** A failed request to a node, with the facts on which callers decide. */
import { Failure } from '@synod/cluster/process/failure.ts'
import { NotRunning, NotSent } from './entry-point.ts'

export interface RequestFacts {
  /** The request failed before anything was sent. */
  readonly wasNotSent?: boolean
  /** The server does not listen at the address. */
  readonly isConnectionRefused?: boolean
  /** A node reported an unknown outcome, or an earlier request of the same command had one. */
  readonly isOutcomeUnknown?: boolean
  readonly isUnauthorized?: boolean
  /** The token is valid, but lacks a role or a permission. */
  readonly isForbidden?: boolean
  readonly isStateCorrupt?: boolean
}

export class RequestFailure extends Failure {
  readonly facts: RequestFacts

  constructor(message: string, facts: RequestFacts, exitCode?: number) {
    super(message, exitCode)
    this.facts = facts
  }
}

export function factsOf(error: unknown): RequestFacts {
  return error instanceof RequestFailure ? error.facts : {}
}

/** For an error of `fetch`, whose cause is the error of the socket. */
export function networkFacts(error: unknown): RequestFacts {
  if (!(error instanceof Error)) return {}
  if (error instanceof NotRunning) return { wasNotSent: true, isConnectionRefused: true }
  if (error instanceof NotSent) return { ...networkFacts(error.cause), wasNotSent: true }
  const { code } = error as NodeJS.ErrnoException
  if (code === 'ECONNREFUSED') return { wasNotSent: true, isConnectionRefused: true }
  // Node.js adds the options of the connection to a reset only if the TLS handshake had not finished.
  if (code === 'ENOTFOUND' || (code === 'ECONNRESET' && 'localAddress' in error)) return { wasNotSent: true }
  return networkFacts(error.cause)
}
