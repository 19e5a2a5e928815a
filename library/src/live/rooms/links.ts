/** Drives an endpoint's links: one for each group in whose rooms it has peers (SPEC.md, PR6). */
import { detached } from '@synod/cluster/client/tracing.ts'
import { getOrCreate, type NodeId, supports } from '@synod/runtime/protocol'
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

export class RoomLinks {
  readonly #ports: LinkPorts
  readonly #path: string
  /** A link keeps its ID while it is idle, so that the leader recognizes its delayed requests by their epoch. */
  readonly #byGroup = new Map<Group, RoomLink>()
  readonly #driven = new Set<RoomLink>()

  constructor(ports: LinkPorts, path: string) {
    this.#ports = ports
    this.#path = path
  }

  /** [PR11] A member of the previous release holds no rooms. */
  get areSupported(): boolean {
    return supports(this.#ports.listPorts.clusterVersion(), 'rooms')
  }

  get isBusy(): boolean {
    return [...this.#driven].some(link => link.isBusy)
  }

  /** The caller must enter the room at once, because a link without peers stops. */
  placeOf(definition: string, key: string): Place {
    const { groups, store } = this.#ports
    const group = groups.of(rowKey('rooms', key))
    const link = getOrCreate(this.#byGroup, group, () => new RoomLink(store.environment.unique()))
    if (!this.#driven.has(link)) void detached(() => this.#drive(group, link))
    // [PR2] No key can produce the name of another definition's room.
    return { name: JSON.stringify([this.#path, definition, key]), link }
  }

  async #drive(group: Group, link: RoomLink): Promise<void> {
    const { environment } = this.#ports.store
    let leader: NodeId | undefined
    let pauseMs = intervalMs
    this.#driven.add(link)
    for (await environment.sleep(0); !link.isFinished; ) {
      const [startMs, query] = [environment.nowMs(), link.request()]
      const response = await this.#ports.remote
        .round(group, query, { prefer: leader })
        .catch(error => link.onRejected(error))
      link.onResponse(response ?? undefined)
      leader = response?.member
      pauseMs = response?.status === 'ok' ? intervalMs : Math.min(2 * pauseMs, maxBackoffMs)
      await environment.sleep(Math.max(0, startMs + pauseMs - environment.nowMs()))
    }
    // The leader will forget the link, so its next use starts an epoch.
    link.onResponse(undefined)
    this.#driven.delete(link)
  }
}
