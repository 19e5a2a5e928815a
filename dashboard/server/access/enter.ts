/** `GET /enter?pass=…`: the link that `cluster link` prints. The browser gets its cookie, and forgets the address. */
import { clusterLine, cookieName, roleOf, sessionLifetimeMs, signSession } from '@synod/cli/edge'
import { type Context, Hono } from 'hono'
import { html, raw } from 'hono/html'

export const enterPath = '/enter'

const headers = {
  'Cache-Control': 'no-store',
  'Content-Security-Policy':
    "default-src 'none'; img-src data:; style-src 'unsafe-inline'; frame-ancestors 'none'",
  'Referrer-Policy': 'no-referrer',
}

/** `port`: of this server, for the command that makes a link. */
export function enterRoute(adminToken: string, port: number, acceptedAdmin?: string): Hono {
  return new Hono().get(enterPath, c => {
    // A cookie is signed with the key of its link, so that it does not outlive that secret.
    const signedWith = (key: string): string | undefined =>
      cookieFor(key, c.req.query('pass') ?? '', isEncrypted(c))
    const cookie =
      signedWith(adminToken) ?? (acceptedAdmin === undefined ? undefined : signedWith(acceptedAdmin))
    if (cookie === undefined)
      return c.html(
        closedPage(
          `This sign-in link has expired or belongs to another cluster. Links are valid for ${sessionLifetimeMs.link / 60_000} minutes.`,
          port,
          './',
        ),
        401,
        headers,
      )
    // A page that goes on by itself, and no redirect: after a link from another site, a redirect would carry no cookie
    // with SameSite=Strict.
    const next = html`<meta http-equiv="refresh" content="0;url=./">`
    return c.html(pageOf('Synod', next), 200, { ...headers, 'Set-Cookie': cookie })
  })
}

/** The cookie for a link. Undefined if the link is not valid. */
function cookieFor(adminToken: string, link: string, isSecure: boolean): string | undefined {
  const now = Date.now()
  const role = roleOf(adminToken, 'link', link, now)
  if (role === undefined) return undefined
  const value = signSession(adminToken, 'cookie', role, now)
  const rules = `Path=/; Max-Age=${sessionLifetimeMs.cookie / 1_000}; HttpOnly; SameSite=Strict`
  return `${cookieName(adminToken)}=${value}; ${rules}${isSecure ? '; Secure' : ''}`
}

/**
 * For people whose browser was not let in. One that has a cookie does not send it when another site leads here, and sends
 * it when this page leads to `next`, or to itself.
 */
export function closedPage(why: string, port: number, next = ''): string {
  const body = html`<h1>${why}</h1>
<p>On the cluster host, run <code>${clusterLine('link', '--url', String(port))}</code> and open the sign-in link that it prints.</p>
<p>A script needs a token instead: <code>${clusterLine('token', '--url', String(port))}</code></p>
<p>Already signed in? <a href="${next}">Continue</a></p>`
  return String(pageOf('Sign-in required', body))
}

const style = `
  :root { color-scheme: light dark; font: 16px/1.5 system-ui, sans-serif; }
  body { max-width: 40rem; margin: 4rem auto; padding: 0 1rem; }
  h1 { font-size: 1.25rem; }`

function pageOf(title: string, body: ReturnType<typeof html>) {
  return html`<!doctype html>
<html lang="en">
<head><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">
<title>${title}</title><link rel="icon" href="data:,"><style>${raw(style)}</style></head>
<body>${body}</body>
</html>`
}

/** By the dashboard itself, or by a proxy in front of it. */
function isEncrypted(c: Context): boolean {
  const { 'x-forwarded-proto': protocol = '', forwarded = '' } = c.req.header()
  return c.req.url.startsWith('https:') || protocol.startsWith('https') || /proto="?https/i.test(forwarded)
}
