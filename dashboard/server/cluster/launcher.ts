/** Hands requests to the launcher of a local cluster, or to a node. */
import { effectRequestTimeoutMs, errorMessage, onBehalfOf, problem, sendRequest } from '@synod/cli/edge'
import type { Context } from 'hono'

/** The launcher itself waits a few seconds for nodes that get a fault rule. */
const answerWithinMs = 15_000

/** The caller's own headers stay here: this process has judged them, and the launcher trusts the token. */
export function forward(c: Context, launcher: string, adminToken: string): Promise<Response> {
  return forwardTo(c, `${launcher}${c.req.path}`, adminToken, 'the launcher')
}

/** `who` answers at `target`. */
export async function forwardTo(
  c: Context,
  target: string,
  adminToken: string,
  who: string,
): Promise<Response> {
  const { method, url } = c.req.raw
  const { pathname, search } = new URL(url)
  const type = c.req.header('content-type')
  const headers = { ...onBehalfOf(c), ...(type !== undefined && { 'Content-Type': type }) }
  const body = method === 'GET' || method === 'HEAD' ? undefined : await c.req.arrayBuffer()
  const late = new AbortController()
  const timeoutMs = c.req.query('wait') === 'true' ? effectRequestTimeoutMs : answerWithinMs
  const timer = setTimeout(() => late.abort(new Error('timed out')), timeoutMs)
  try {
    const call = { method, headers, body, token: adminToken, signal: late.signal }
    const answer = await sendRequest(`${target}${search}`, call)
    const answered = { 'Content-Type': answer.headers.get('content-type') ?? 'application/json' }
    // As it comes: a recording is large.
    return new Response(answer.body, { status: answer.status, headers: answered })
  } catch (error) {
    const detail = `${who} is not responding: ${errorMessage(error)}`
    return body === undefined
      ? problem(c, 503, 'unavailable', detail)
      : problem(c, 504, 'outcome-unknown', `${detail}; the outcome is unknown, check with GET ${pathname}`)
  } finally {
    clearTimeout(timer)
  }
}

/** Throws if the launcher does not answer, or refuses. `body`: to be posted. */
export async function askLauncher<Answer>(
  launcher: string,
  path: string,
  adminToken: string,
  body?: object,
): Promise<Answer> {
  const answer = await sendRequest(`${launcher}${path}`, {
    token: adminToken,
    headers: { 'Content-Type': 'application/json' },
    timeoutMs: answerWithinMs,
    ...(body !== undefined && { method: 'POST', body }),
  })
  if (answer.ok) return (await answer.json()) as Answer
  const { detail = `the launcher returned HTTP ${answer.status}` } = (await answer.json()) as {
    readonly detail?: string
  }
  throw new Error(detail)
}
