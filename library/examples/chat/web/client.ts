import { createAuthClient } from 'better-auth/react'
import { createClient, followSession } from 'synod/browser'
import type { api } from '../api.ts'

/** The browser sends the session cookie with each connection. */
export const client = createClient<typeof api>({ url: '/live' })

export const authClient = createAuthClient({ plugins: [followSession(client)] })
