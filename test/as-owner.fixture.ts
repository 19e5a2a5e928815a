/** `fetch` with the token that the commands of this user find by themselves. */
import { tokenOf } from '../cli/src/admin-client/find-cluster.ts'

export function asOwner(url: string | URL, init: RequestInit = {}): Promise<Response> {
  const token = tokenOf(String(url))
  const headers = new Headers(init.headers)
  if (token !== undefined) headers.set('Authorization', `Bearer ${token}`)
  return fetch(url, { ...init, headers })
}
