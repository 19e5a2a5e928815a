import { LiveError } from 'synod/browser'

/** An error whose message is written for users. */
export class UserError extends Error {}

/** Only the messages of a `PublicError` and of the schemas in `api.ts` are for users. The others are for developers. */
export function explain(error: unknown): string {
  if (error instanceof UserError) return error.message
  if (error instanceof LiveError) {
    if (error.code === 'REJECTED') return error.message
    if (error.retryAfterMs)
      return `That was too fast. Try again in ${Math.ceil(error.retryAfterMs / 1_000)} s.`
    if (error.issues?.[0]) return error.issues[0].message
    if (error.mayHaveTakenEffect) return 'We could not confirm this. Check the result before you try again.'
    if (error.code === 'UNAUTHENTICATED') return 'Your session has ended. Sign in again.'
    if (error.id) return `Something went wrong. Please report error ${error.id}.`
  }
  return 'The chat is unavailable. Try again in a moment.'
}
