/** The headers that `relay.ts` and its clients share. Commands load this file without the server's code. */

export const relayHeaders = {
  /** In a request, the member that must serve it, or `anyNode`. In the response, the member that did. */
  node: 'synod-node',
  /** Response: a hash of the cluster ID. */
  cluster: 'synod-cluster',
  /** Response: the role of the caller's token. */
  role: 'synod-role',
  /** Request: the node that relayed it. It is not relayed again. */
  relayedBy: 'synod-relayed-by',
  /** Response: a `RelayError`. The response comes from the relay, not from the member. */
  error: 'synod-relay-error',
} as const

/** Asks the node that receives the request to serve it, and to identify itself. */
export const anyNode = '*'

export type RelayError = 'not-sent' | 'no-response'
