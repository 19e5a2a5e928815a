import { createClient } from 'synod/browser'
import type { api } from '../api.ts'

export const client = createClient<typeof api>({ url: '/live', token: fetchMockToken })

/** The client calls this for each connection, and so also when a token has expired. */
async function fetchMockToken(): Promise<string | undefined> {
  const user = sessionStorage.getItem('user')
  if (!user) return undefined
  const response = await fetch(`/mock-sign-in/${user}`, { method: 'POST' })
  if (!response.ok) throw new Error(`the sign-in failed with status ${response.status}`)
  return response.text()
}
