import { createAuthClient } from 'better-auth/react'
import { createClient } from 'synod/browser'
import type { api } from '../api.ts'

export const authClient = createAuthClient()

/** The browser sends the session cookie with each connection. */
export const client = createClient<typeof api>({ url: '/live' })
