/**
 * A page that is no longer signed in reloads, because the server's response says how to sign in. Otherwise it would look
 * like a stopped cluster, and advise a restart.
 */
import { addressOf } from './root.ts'

export function leaveIfSignedOut({ status }: Response): void {
  if (status === 401) location.reload()
}

/** A browser does not reveal why a WebSocket was rejected. */
export function checkSignIn(): void {
  // If the server is unreachable, the page already says so.
  fetch(addressOf('/api/access')).then(leaveIfSignedOut, () => undefined)
}
