/** Better Auth keeps its users and sessions in actors, and a session cookie identifies each connection. */
import { type BetterAuthOptions, betterAuth } from 'better-auth'
import { fromNodeHeaders } from 'better-auth/node'
import type { Application, LiveCaller, LiveRequest } from 'synod'
import { synodAdapter } from 'synod/better-auth'

export const authOptions = { emailAndPassword: { enabled: true } } satisfies BetterAuthOptions

export interface Caller extends LiveCaller {
  readonly name: string
}

export function createAuth(app: Application, settings: BetterAuthOptions) {
  const auth = betterAuth({ ...authOptions, ...settings, database: synodAdapter(app) })

  async function authenticate({ headers }: Pick<LiveRequest, 'headers'>): Promise<Caller | undefined> {
    // A WebSocket cannot renew the cookie, so only the page's own requests extend the session.
    const query = { disableRefresh: true }
    const found = await auth.api.getSession({ headers: fromNodeHeaders(headers), query })
    if (found === null) return undefined
    // Each post copies the name, and only the page limits its length at sign-up.
    return {
      user: found.user.id,
      name: found.user.name.slice(0, 20).toWellFormed(),
      expiresAt: found.session.expiresAt,
    }
  }

  return { auth, authenticate }
}
