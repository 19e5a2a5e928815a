/** One stream of changes for the queries of an endpoint, or of an application, in one group. It has the row types that they have read. */

import { Unavailable } from '@synod/cluster/client/errors.ts'
import { detached } from '@synod/cluster/client/tracing.ts'
import type { FenceGuard } from '../calls/fence-guard.ts'
import type { Group, Groups } from '../groups/groups.ts'
import type { RemoteClient } from '../groups/remote/client.ts'
import { actorIn } from '../model/actors/keys.ts'
import type { Store } from '../store/store.ts'
import type { Freshness, Probe, Ticket } from '../watch/freshness.ts'
import { Tail, type TailListener } from '../watch/tail.ts'

export interface SourcePorts {
  readonly groups: Groups
  readonly store: Store
  readonly remote: RemoteClient
  readonly freshness: Freshness
  readonly fence: FenceGuard
}

interface SourceOwner extends Pick<TailListener, 'changed'> {
  lost(group: Group): void
  /** Called at each tick of the monitor. If it returns true, the sources stop until the next `activate`. */
  isIdle(): boolean
}

/** A source for each group, for an owner that uses them only at times. */
export class SourceSet {
  readonly all: readonly Source[]
  readonly #ports: SourcePorts
  readonly #owner: SourceOwner
  /** Set while the sources are in use. */
  #stopMonitor: (() => void) | undefined

  constructor(ports: SourcePorts, owner: SourceOwner) {
    const { changed, lost } = owner
    this.all = ports.groups.all.map(
      group => new Source(ports, group, { changed, lost: () => lost(group), confirmed: () => undefined }),
    )
    this.#ports = ports
    this.#owner = owner
  }

  activate(): void {
    if (this.#stopMonitor !== undefined) return
    for (const { probe, catchUp } of this.all) probe.listeners.add(catchUp)
    this.#stopMonitor = this.#ports.freshness.monitor(this.#ports.groups.all, () => {
      if (this.#owner.isIdle()) this.stop()
      else for (const source of this.all) source.onTick()
    })
  }

  stop(): void {
    for (const source of this.all) {
      source.probe.listeners.delete(source.catchUp)
      source.reset()
    }
    this.#stopMonitor?.()
    this.#stopMonitor = undefined
  }
}

export class Source {
  readonly group: Group
  readonly probe: Probe
  readonly #ports: SourcePorts
  readonly #listener: Required<TailListener>
  /** With the time since which each is followed. */
  readonly #types = new Map<string, Ticket>()
  /** [SN8] The types whose changes come with their previous rows. */
  readonly #countedTypes = new Set<string>()
  readonly #waiting = new Map<Ticket, PromiseWithResolvers<void>>()
  #tail: Tail | undefined
  /** Where the previous tail has stopped. A later one must not start before it. */
  #lastPoint = 0

  constructor(ports: SourcePorts, group: Group, listener: Required<TailListener>) {
    this.group = group
    this.probe = ports.freshness.probe(group)
    this.#ports = ports
    this.#listener = listener
  }

  get currentAt(): Ticket {
    return this.#tail?.currentAt ?? 0
  }

  /** The listener has received the changes up to this log position. */
  get point(): number | undefined {
    return this.#tail?.point
  }

  /** Since when it has had its present types. */
  get completeSince(): Ticket {
    return Math.max(0, ...this.#types.values())
  }

  followedSince(type: string): Ticket {
    return this.#types.get(type) ?? Number.POSITIVE_INFINITY
  }

  /** From now on, the listener receives the changes to these types. Throws `Unavailable`. */
  follow(types: readonly string[], needsPrevious = false): Tail {
    const { latest, isStale } = this.probe
    if (latest === undefined || isStale) throw this.#unavailable()
    const { freshness, fence } = this.#ports
    fence.requireOpen()
    const tail = this.#tail ?? this.#newTail(latest.point)
    const size = this.#types.size + this.#countedTypes.size
    for (const type of types) if (!this.#types.has(type)) this.#types.set(type, freshness.now())
    if (needsPrevious) for (const type of types) this.#countedTypes.add(type)
    if (this.#types.size + this.#countedTypes.size > size) {
      const counted = this.#countedTypes.size > 0 && { countedTypes: [...this.#countedTypes] }
      tail.start({ type: '~', keys: '', otherTypes: [...this.#types.keys()], ...counted })
      this.catchUp()
    }
    return tail
  }

  /** Resolves when the listener has every change that a completed read can have seen. Throws `Unavailable`. */
  sync(): Promise<void> {
    const waiter = Promise.withResolvers<void>()
    this.#waiting.set(this.#ports.freshness.now(), waiter)
    this.probe.request()
    return waiter.promise
  }

  readonly catchUp = (): void => void this.#tail?.catchUp()

  onTick(): void {
    this.#tail?.refresh()
    this.#settle()
  }

  /** The next `follow` starts at the present. */
  reset(): void {
    this.#lastPoint = this.#tail?.point ?? this.#lastPoint
    this.#tail?.stop()
    this.#tail = undefined
    this.#types.clear()
    this.#countedTypes.clear()
    this.#settle()
  }

  #newTail(confirmedPoint: number): Tail {
    const { group } = this
    const { remote: members, freshness, store } = this.#ports
    const point = Math.max(confirmedPoint, this.#lastPoint, group.isHere ? group.changeStream.point : 0)
    const tailPorts = { members, freshness, environment: store.environment }
    this.#tail = new Tail(tailPorts, group, { point, history: undefined }, point, {
      // A local commit can have rows of other types, whose later changes the listener would miss.
      changed: commit => {
        const changes = commit.changes.filter(({ row }) => this.#types.has(actorIn(row)?.type ?? ''))
        this.#listener.changed({ ...commit, changes })
      },
      lost: () => {
        this.#listener.lost()
        this.reset()
      },
      confirmed: () => {
        this.#settle()
        // This can happen during the read of a query, whose context must not reach other subscribers.
        detached(this.#listener.confirmed)
      },
    })
    return this.#tail
  }

  #settle(): void {
    for (const [ticket, { resolve, reject }] of this.#waiting) {
      if (ticket <= this.currentAt) resolve()
      else if (this.#tail === undefined || this.#ports.freshness.isStale(ticket)) reject(this.#unavailable())
      else return
      this.#waiting.delete(ticket)
    }
  }

  #unavailable(): Unavailable {
    return new Unavailable(`no quorum of ${this.group.name} has responded in time`)
  }
}
