/** Drives an endpoint's links: one for each group in whose rooms it has peers (SPEC.md, PR6). */
import { detached } from '@synod/cluster/client/tracing.ts'
import { type NodeId, supports } from '@synod/runtime/protocol'
import type { Wiring } from '../../application/wiring.ts'
import type { Group } from '../../data/groups/groups.ts'
import { rowKey } from '../../data/model/actors/keys.ts'
import { RoomLink } from './link.ts'

export type LinkPorts = Pick<Wiring, 'groups' | 'remote' | 'store' | 'listPorts'>

/** A room, and the link to its leader. */
export interface Place {
  readonly name: string
  readonly link: RoomLink
}

const intervalMs = 50
/** Well below the second for which a new leader waits for all processes (PR7). */
const maxBackoffMs = 200
/** By then, the other processes have fetched a change. */
const spreadExchanges = 4

interface Driven {
  readonly link: RoomLink
  /** The exchanges since the last one that had changes. */
  quietExchanges: number
}

export class RoomLinks {
  readonly #ports: LinkPorts
  readonly #path: string
  readonly #byGroup = new Map<Group, Driven>()

  constructor(ports: LinkPorts, path: string) {
    this.#ports = ports
    this.#path = path
  }

  /** [PR11] A member of the previous release holds no rooms. */
  get areSupported(): boolean {
    return supports(this.#ports.listPorts.clusterVersion(), 'rooms')
  }

  /** Whether changes are on their way. */
  get isBusy(): boolean {
    return [...this.#byGroup.values()].some(one => one.link.isBehind || one.quietExchanges < spreadExchanges)
  }

  /** The caller must enter the room at once, because a link without peers ends. */
  placeOf(definition: string, key: string): Place {
    const { groups, store } = this.#ports
    const group = groups.of(rowKey('rooms', key))
    const known = this.#byGroup.get(group)
    const driven = known ?? { link: new RoomLink(store.environment.unique()), quietExchanges: 0 }
    if (known === undefined) void detached(() => this.#drive(group, driven))
    // [PR2] No key can produce the name of another definition's room.
    return { name: JSON.stringify([this.#path, definition, key]), link: driven.link }
  }

  async #drive(group: Group, driven: Driven): Promise<void> {
    const { remote, store } = this.#ports
    const { environment } = store
    const { link } = driven
    let leader: NodeId | undefined
    let pauseMs = intervalMs
    this.#byGroup.set(group, driven)
    for (await environment.sleep(0); !link.isFinished; ) {
      const [startMs, query] = [environment.nowMs(), link.request()]
      if (query.rooms.length > 0) driven.quietExchanges = 0
      const response = await remote
        .round(group, query, { prefer: leader })
        .catch(error => link.onRejected(error))
      link.onResponse(response ?? undefined)
      driven.quietExchanges += 1
      leader = response?.member
      pauseMs = response?.status === 'ok' ? intervalMs : Math.min(2 * pauseMs, maxBackoffMs)
      await environment.sleep(Math.max(0, startMs + pauseMs - environment.nowMs()))
    }
    this.#byGroup.delete(group)
  }
}
