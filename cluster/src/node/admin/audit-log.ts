/** Logs administrative actions with the name of the caller's token (docs/reference/audit-log.md). */

import type { IncomingMessage } from 'node:http'
import type { Context, MiddlewareHandler } from 'hono'
import { nanoid } from 'nanoid'
import { hasPermission } from '../gateway/permissions.ts'
import { principalOf, scopeOf, tokenNameOf, withoutTokens } from '../gateway/principal.ts'
import { type Log, logTo } from '../logging/log.ts'
import { LogOutput } from '../logging/log-output.ts'

const onBehalfOfHeader = 'Synod-On-Behalf-Of'
const maxFieldLength = 500
const readMethods = new Set(['GET', 'HEAD', 'OPTIONS'])

/** The first entry precedes the action, so that a crash cannot hide it. Responses are never logged. */
export function auditActions(log: Log): MiddlewareHandler {
  return async (c, next) => {
    const { method, path } = c.req
    if (readMethods.has(method) && path !== '/admin/backup') return next()
    const tokenName = callerName(c)
    // Only a holder of the cluster secret forwards requests.
    const onBehalfOf = tokenName === 'operator' ? c.req.header(onBehalfOfHeader) : undefined
    const forwardedFor = c.req.header('X-Forwarded-For')
    const fields = {
      id: nanoid(10),
      action: sanitize(`${method} ${path}`),
      tokenName,
      onBehalfOf: onBehalfOf && sanitize(onBehalfOf),
      address: incomingOf(c)?.socket?.remoteAddress,
      forwardedFor: forwardedFor && sanitize(forwardedFor),
    }
    log('info', 'administrative action requested', fields)
    await next()
    const result = { status: c.res.status, parameters: await parametersOf(c) }
    log('info', 'administrative action finished', { ...fields, ...result })
  }
}

/** For routes that require write permission on a keyspace. Rejections have their own, bounded entries. */
export function auditWrites(log: Log, keyspace: string): MiddlewareHandler {
  const audit = auditActions(log)
  return (c, next) => {
    const token = scopeOf(principalOf(incomingOf(c)))
    return token === undefined || hasPermission(token, 'write', keyspace) ? audit(c, next) : next()
  }
}

/** The header that names the original caller of a forwarded request. */
export function onBehalfOf(c: Context): Record<string, string> {
  return { [onBehalfOfHeader]: callerName(c) }
}

/** For processes without a structured log. Actions are rare, so the file is open only during a write. */
export function auditFile(file: string): Log {
  return (level, message, fields) => {
    const output = new LogOutput(file)
    logTo(output, {})(level, message, fields)
    output.close()
  }
}

function incomingOf(c: Context): IncomingMessage | undefined {
  return (c.env as { readonly incoming?: IncomingMessage } | undefined)?.incoming
}

function callerName(c: Context): string {
  const incoming = incomingOf(c)
  return (incoming && tokenNameOf(incoming)) ?? 'anonymous'
}

/** The request body, if the handler has read it completely. */
async function parametersOf({ req }: Context): Promise<string | undefined> {
  if (Object.keys(req.bodyCache).length === 0) return undefined
  // The handler has already reported a failed read.
  return req.text().then(sanitize, () => undefined)
}

function sanitize(text: string): string {
  return withoutTokens(text, maxFieldLength)
}
