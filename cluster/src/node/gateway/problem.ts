/** Problem details (RFC 9457): every HTTP error names its cause and remedy. */
import type { Context } from 'hono'
import type { ContentfulStatusCode } from 'hono/utils/http-status'
import { requestOf } from './http-request.ts'
import { failedWith, type OpenRequest } from './request-recorder.ts'

/** The stable part of a problem's `type`, for clients to switch on. */
export type ProblemType =
  | 'bad-request'
  | 'too-large'
  | 'too-slow'
  | 'unsupported-encoding'
  | 'unauthorized'
  | 'no-such-route'
  | 'method-not-allowed'
  | 'not-found'
  | 'refused'
  | 'data-loss'
  | 'conflicting-request'
  | 'expired'
  | 'result-expired'
  | 'unavailable'
  | 'overloaded'
  | 'insufficient-storage'
  | 'outcome-unknown'
  | 'forbidden'
  | 'internal-error'

const titles: Record<ProblemType, string> = {
  'bad-request': 'The request is malformed',
  'too-large': 'The request is too large',
  'too-slow': 'The request did not arrive in time',
  'unsupported-encoding': 'The content encoding is not supported',
  unauthorized: 'Authentication is required',
  'no-such-route': 'There is no such route',
  'method-not-allowed': 'This route does not support the method',
  'not-found': 'Not found',
  refused: 'The request was rejected; no changes were applied',
  'data-loss': 'The write could drop data of an actor; no changes were applied',
  'conflicting-request': 'This id or Idempotency-Key was used for another request',
  expired: 'The result is no longer stored: the request may have committed, and will not run again',
  'result-expired': 'The request already took effect, but its response is no longer stored',
  unavailable: 'The service is unavailable; no changes were applied; try again',
  overloaded: 'The node is overloaded; no changes were applied; try again later',
  'insufficient-storage': 'Storage capacity is exhausted; no changes were applied',
  'outcome-unknown': 'The outcome is unknown: the request may have taken effect',
  forbidden: 'The request is forbidden',
  'internal-error': 'Internal server error',
}

export interface ProblemExtra {
  readonly headers?: Readonly<Record<string, string>>
  /** Members besides the standard ones: `transaction`, `operation`, `reason`. */
  readonly members?: Readonly<Record<string, unknown>>
}

/** The document as text, for errors before a route is found. */
export function problemText(
  status: number,
  type: ProblemType,
  detail: string,
  members: ProblemExtra['members'] = {},
): string {
  return JSON.stringify({
    type: `urn:synod:problem:${type}`,
    title: titles[type],
    status,
    detail,
    ...members,
  })
}

/** A response that any server can send. */
export interface PlainResponse {
  readonly status: ContentfulStatusCode
  readonly headers: Readonly<Record<string, string>>
  readonly body: string
}

/** `open`: the request, if it is recorded. */
export function problemResponse(
  open: OpenRequest | undefined,
  status: ContentfulStatusCode,
  type: ProblemType,
  detail: string,
  extra: ProblemExtra = {},
): PlainResponse {
  const { reason } = extra.members ?? {}
  const trace = failedWith(open, typeof reason === 'string' ? reason : type)
  const members = trace === undefined ? extra.members : { ...extra.members, trace }
  const headers = { 'Content-Type': 'application/problem+json', ...extra.headers }
  return { status, headers, body: problemText(status, type, detail, members) }
}

export function problem(
  c: Context,
  status: ContentfulStatusCode,
  type: ProblemType,
  detail: string,
  extra: ProblemExtra = {},
): Response {
  return responseOf(c, problemResponse(requestOf(c), status, type, detail, extra))
}

export function responseOf(c: Context, { status, headers, body }: PlainResponse): Response {
  return c.body(body, status, headers)
}

/** The response after a bug, which the log explains. */
export function internalError(open: OpenRequest | undefined): PlainResponse {
  return problemResponse(
    open,
    500,
    'internal-error',
    'the request failed with an internal error; the server log has the details',
  )
}

/** Thrown anywhere in a handler to respond with a problem document. Its `name` is released, and stays. */
export class HttpProblem extends Error {
  override readonly name = 'BadInput'
  readonly status: ContentfulStatusCode
  readonly type: ProblemType
  constructor(detail: string, status: ContentfulStatusCode = 400, type: ProblemType = 'bad-request') {
    super(detail)
    this.status = status
    this.type = type
  }
}

export const forbidden = (detail: string): HttpProblem => new HttpProblem(detail, 403, 'forbidden')
export const notFound = (detail: string): HttpProblem => new HttpProblem(detail, 404, 'not-found')
export const refused = (detail: string): HttpProblem => new HttpProblem(detail, 409, 'refused')
export const unavailable = (detail: string): HttpProblem => new HttpProblem(detail, 503, 'unavailable')
