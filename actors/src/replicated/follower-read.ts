/**
 * Session → the replica on its own node. The response is that of the state machine's `FollowerSide` with `ageMs`, or
 * `NotLeader` if this replica cannot serve the read.
 */
export interface FollowerRead {
  readonly type: 'replica.read'
  /** Repeats the tag of `query`, so that the flight recorder can attribute the message to its request. */
  readonly tag?: number
  readonly query: { readonly tag: number }
  readonly maxAgeMs: number
}

/**
 * [FR12] A request of a host to the replica on its own node, whose state it reads directly. The response arrives when the replica
 * could serve `query`. It is null if this replica cannot.
 */
export interface ReadPointRequest {
  readonly type: 'replica.readPoint'
  /** A read of the state machine's `FollowerSide`. It only selects the pending writes to wait for. */
  readonly query: object
  readonly maxAgeMs: number
  /** [FR11] A subscription waits for the next commits on this node. */
  readonly subscribes?: boolean | undefined
}

export type ReadPointResponse = { readonly ageMs: number } | null
