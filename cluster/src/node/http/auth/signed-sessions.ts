/**
 * Signed sessions for browsers, which cannot send a bearer token: a login link, and the cookie that it sets. They are
 * signed with the admin token, so no server stores them, and a new cluster secret revokes them all.
 */
import { createHmac, timingSafeEqual } from 'node:crypto'

export const roles = ['viewer', 'operator'] as const
/** `viewer`: sees everything except credentials, and changes nothing. */
export type Role = (typeof roles)[number]
/** A link is not valid as a cookie: one that is found later, in a chat or a log, must not grant access. */
type Use = 'link' | 'cookie'

export const sessionLifetimeMs: Readonly<Record<Use, number>> = { link: 600_000, cookie: 7 * 86_400_000 }

export function signSession(adminToken: string, use: Use, role: Role, nowMs: number): string {
  const text = `${role}.${Math.round(nowMs + sessionLifetimeMs[use])}`
  return `${text}.${signature(adminToken, use, text)}`
}

/** The login link for the dashboard at `url`. */
export function loginLink(url: string, adminToken: string, role: Role): string {
  return `${url}/enter?pass=${signSession(adminToken, 'link', role, Date.now())}`
}

/** Undefined if the session is forged, expired, or for another use or cluster. */
export function roleOf(adminToken: string, use: Use, session: string, nowMs: number): Role | undefined {
  const [, text = '', name, untilMs, presented = ''] =
    /^((\w{1,10})\.(\d{1,15}))\.([\w-]{43})$/.exec(session) ?? []
  const isAuthentic = timingSafeEqual(
    Buffer.from(presented.padEnd(43)),
    Buffer.from(signature(adminToken, use, text)),
  )
  return isAuthentic && nowMs < Number(untilMs) ? roles.find(role => role === name) : undefined
}

/** Browsers send the cookies of a host to all its ports, where other clusters may listen. */
export function cookieName(adminToken: string): string {
  return `synod-${signature(adminToken, 'cookie', 'name').slice(0, 8)}`
}

function signature(adminToken: string, use: Use, text: string): string {
  return createHmac('sha256', adminToken).update(`synod ${use} 1 ${text}`).digest('base64url')
}
