/** A bid can wait for the connection, and fail when the card of its lot has left the screen. */
import type { ReactNode } from 'react'
import { useFailedMutations } from 'synod/react'
import { client } from './client.ts'
import { explain } from './errors.ts'

export function FailedBids(): ReactNode {
  return useFailedMutations(client.bid).map(({ id, args, error, dismiss }) => (
    <p key={id} role="alert">
      Your bid of ${args.amount}: {explain(error)}{' '}
      <button type="button" onClick={dismiss}>
        Dismiss
      </button>
    </p>
  ))
}
