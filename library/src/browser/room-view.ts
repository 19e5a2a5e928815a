/** What a page sees of one room (../live/rooms/SPEC.md, PR1 and PR8). */
import { Observable } from './observable.ts'
import type { Failure, RoomMessage } from './protocol.ts'
import { joining, type RoomPeer, type RoomState } from './room-types.ts'
import { share } from './structural-sharing.ts'
import { LiveError } from './types.ts'

type Peer = RoomPeer<unknown, unknown>

/** Twice the peers of a room, so that it also covers those that have left recently. */
const maxSenders = 1_000

export class RoomView {
  readonly observable = new Observable<RoomState<unknown, unknown>>(joining)
  #peers = new Map<string, Peer>()
  #self: string | undefined
  /** The number of each sender's last event. The most recent sender is last. */
  readonly #lastEvents = new Map<string, number>()
  /** Apart from the lag of the connection. */
  isStale = false

  /** Returns the new events, with their senders. */
  apply({ self, peers, events = [], left = [], error, isStale }: RoomMessage): [unknown, Peer][] {
    if (error !== undefined) this.reset(error)
    if (isStale) this.isStale = true
    if (peers === undefined) return []
    const known = this.#peers
    if (self !== undefined) {
      this.#peers = new Map()
      this.#self = self
      this.isStale = false
    }
    for (const [id, state, ...profile] of peers) {
      const previous = known.get(id)
      const peer = { id, profile: profile.length > 0 ? profile[0] : previous?.profile, state }
      if (id !== this.#self) this.#peers.set(id, share(previous, peer) as Peer)
    }
    const received = events.flatMap(([id, number, event]): [unknown, Peer][] => {
      const from = this.#peers.get(id)
      return from !== undefined && this.#isNext(id, number) ? [[event, from]] : []
    })
    for (const id of left) this.#peers.delete(id)
    const before = this.observable.state().others
    const others = [...this.#peers.values()]
    const isSame = others.length === before.length && others.every((peer, at) => peer === before[at])
    this.#show({ others: isSame ? before : others, error: undefined, isLoading: false })
    return received
  }

  /** Discards the list, because the user has changed or may have lost access. */
  reset(failure?: Failure): void {
    this.#peers.clear()
    this.isStale = false
    this.#show({ ...joining, error: failure && new LiveError(failure), isLoading: failure === undefined })
  }

  render(isBehind: boolean): void {
    this.#show({ isStale: this.isStale || isBehind })
  }

  #show(change: Partial<RoomState<unknown, unknown>>): void {
    const state = this.observable.state()
    if (Object.entries(change).some(([name, value]) => value !== Reflect.get(state, name)))
      this.observable.set({ ...state, ...change })
  }

  /** An event can be overtaken when its sender or its receiver changes to another connection or leader. */
  #isNext(id: string, number: number): boolean {
    const last = this.#lastEvents
    if (number <= (last.get(id) ?? 0)) return false
    last.delete(id)
    last.set(id, number)
    if (last.size > maxSenders) last.delete(last.keys().next().value as string)
    return true
  }
}
