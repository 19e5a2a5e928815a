/** The types of a room, as a page sees it. */
import type { LiveError } from './types.ts'

/** Another page in a room. */
export interface RoomPeer<State, Profile> {
  /** Identifies the page while it stays in the room, also across reconnections. Two tabs of one user are two peers. */
  readonly id: string
  /** From `run` on the server. */
  readonly profile: Profile
  /** The latest state that the peer has set. */
  readonly state: State
}

/** The state of a room. */
export interface RoomState<State, Profile> {
  /** The other peers. Empty while the room loads, and while it has an error. */
  readonly others: readonly RoomPeer<State, Profile>[]
  /** Why this page is not in the room. It joins when the cause is gone. */
  readonly error: LiveError | undefined
  /** Whether neither a list nor an error has arrived yet. */
  readonly isLoading: boolean
  /** Whether changes and events may be missing, for example because the connection is lost. */
  readonly isStale: boolean
}

export const joining: RoomState<never, never> = {
  others: [],
  error: undefined,
  isLoading: true,
  isStale: false,
}

/** The options of `join` and `useRoom`. */
export interface RoomOptions<State, Event, Profile> {
  /** The initial state of this page. Change it with `set`. */
  readonly state: State
  /** Receives each event of another peer at most once, in the order in which that peer has emitted them. */
  readonly onEvent?: ((event: Event, from: RoomPeer<State, Profile>) => void) | undefined
}

/** The result of `join`. */
export interface JoinedRoom<State, Event, Profile> {
  /** Returns the current state of the room. */
  state(): RoomState<State, Profile>
  /** Calls `listener` with each new state. Returns the function that unsubscribes. */
  subscribe(listener: (state: RoomState<State, Profile>) => void): () => void
  /** Replaces the state of this page. The others may skip states, but always receive the latest one. */
  set(state: State): void
  /** Sends an event to the others. It is dropped while this page is not in the room, and beyond 20 per second. */
  emit(event: Event): void
  /** Leaves the room. Later calls of `set` and `emit` do nothing. */
  leave(): void
}

/** A room of a client. */
export interface RoomRef<Args, State, Event, Profile> {
  /** Joins the room, and joins again after each reconnection. The calls of one client with equal arguments share one peer. */
  join(args: Args, options: RoomOptions<State, Event, Profile>): JoinedRoom<State, Event, Profile>
}
