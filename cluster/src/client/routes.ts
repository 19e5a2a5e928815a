/**
 * Decides which node to ask. Any node can answer any request, but only the leader of a key's group can do so without
 * passing it on. So a client keeps a connection to every node, the shard map and the known leaders. All of this is a
 * hint: outdated or missing data costs a hop, never an answer.
 */
import { hasLeft, locate, type NodeAddress, type RoutesAnswer, type ShardMap } from '@synod/actors'
import type { NodeId } from '@synod/runtime/protocol'
import { urlOfMember } from '../config/endpoint.ts'
import type { OnKey } from './attempts.ts'
import { Connection } from './connection.ts'
import { requestOf, toBeFilledIn } from './request.ts'

/** How long known leaders are used before asking again. */
const freshMs = 1_000
const askMs = 2_000
/** How long one node's statements count as evidence against another's. */
const saidMs = 3 * freshMs

/** A node's latest statement about all groups. */
interface Said {
  readonly at: number
  readonly leaders: Readonly<Record<string, string>>
}

/** A node whose address this client has learnt. */
interface Joined {
  readonly url: string
  readonly connection: Connection
}

export class Routes {
  /** Those of the URLs, and then of nodes that have joined since. */
  readonly #connections: Connection[]
  readonly #joined = new Map<string, Joined>()
  readonly #dial: (url: string) => Connection
  readonly #isSecure: boolean
  readonly #home: number
  #map: ShardMap | undefined
  readonly #leaders = new Map<string, string>()
  readonly #said = new Map<string, Said>()
  #askAt = 0

  constructor(urls: readonly string[], startAt: number, token?: string, ca?: string[]) {
    this.#dial = url => new Connection(url, token, it => this.#changed(it), ca)
    this.#connections = urls.map(this.#dial)
    this.#isSecure = urls.some(url => /^(http|ws)s:/.test(new URL(url).protocol))
    this.#home = startAt % urls.length
  }

  /**
   * The home connection or, while it is down, the next one that is open. For requests that belong to no single place.
   */
  get anywhere(): Connection {
    const connections = this.#connections
    for (let more = 0; more < connections.length; more++) {
      const connection = connections[(this.#home + more) % connections.length]
      if (connection?.isOpen) return connection
    }
    return connections[this.#home] as Connection
  }

  /** The connection to the node that leads the key's group, if known. */
  to(keyspace: string, key: string): Connection {
    // If a key is not a string, the node's answer explains the error.
    if (this.#connections.length === 1 || typeof key !== 'string') return this.anywhere
    this.#askWhenDue()
    const group = this.#map === undefined ? undefined : locate(this.#map, keyspace, key)?.group
    return group === undefined ? this.anywhere : this.#toGroup(group)
  }

  /** Whether the keys may lie in several groups. A client with one URL has no shard map. */
  spansGroups(keys: readonly OnKey[]): boolean {
    const map = this.#map
    if (map === undefined) return keys.length > 1
    return new Set(keys.map(({ keyspace, key }) => locate(map, keyspace, key)?.group)).size > 1
  }

  /** [CL19] A connection for a request that these have failed. */
  except(tried: ReadonlySet<Connection>): Connection | undefined {
    return this.#connections.find(one => one.isOpen && !tried.has(one))
  }

  /** Whether `except` has a result, or may soon have one. */
  hasOther(tried: ReadonlySet<Connection>): boolean {
    return this.#connections.some(one => (one.isOpen && !tried.has(one)) || one.isStarting)
  }

  #toGroup(group: string): Connection {
    const leader = this.#leaders.get(group)
    const found =
      leader === undefined ? undefined : this.#connections.find(connection => connection.node === leader)
    return found ?? this.anywhere
  }

  /** If a connection is down while another is open, its requests move there. */
  #changed(changed: Connection): void {
    if (changed.isOpen && this.#connections.length > 1) this.#ask(changed)
    const to = this.anywhere
    if (!to.isOpen) return
    for (const connection of this.#connections) if (!connection.isOpen) connection.passOn(to)
  }

  close(): void {
    for (const connection of this.#connections) connection.close()
  }

  #askWhenDue(): void {
    const now = performance.now()
    if (now < this.#askAt) return
    this.#askAt = now + freshMs
    for (const connection of this.#connections) if (connection.isOpen) this.#ask(connection)
  }

  #ask(connection: Connection): void {
    connection.call(
      requestOf({ type: 'routes', deadlineMs: toBeFilledIn }),
      performance.now() + askMs,
      answer => {
        const routes = answer as RoutesAnswer | { readonly type: 'failed' | 'noAnswer' }
        if (routes.type === 'routes') this.#learn(connection, routes)
      },
    )
  }

  #learn(connection: Connection, routes: RoutesAnswer): void {
    connection.arrivedAt(routes.node)
    if (this.#map === undefined || routes.map.epoch >= this.#map.epoch) {
      this.#map = routes.map
      const { nodes = {} } = routes.map
      for (const [node, { at }] of Object.entries(nodes)) {
        if (at && !hasLeft(routes.map, node as NodeId)) this.#meet(node, at)
      }
      for (const node of this.#joined.keys()) {
        if (!Object.hasOwn(nodes, node) || hasLeft(routes.map, node as NodeId)) this.#part(node)
      }
    }
    this.#said.set(routes.node, { at: performance.now(), leaders: routes.leaders })
    for (const [group, leader] of Object.entries(routes.leaders)) {
      const asked = this.#toGroup(group).node
      // The node that we ask has learnt who leads, while another may still hold an outdated belief.
      if (asked === routes.node) this.#leaders.set(group, leader)
      else if (asked !== undefined && this.#isPassedBy(asked, group)) this.#leaders.set(group, leader)
    }
  }

  /** [CL16] */
  #meet(node: string, at: NodeAddress): void {
    const known = this.#joined.get(node)
    const url = urlOfMember(this.#isSecure ? { ...at, isSecure: true } : at)
    const isConnected = this.#connections.some(one => one !== known?.connection && one.node === node)
    if (known?.url === url || isConnected) return
    const connection = this.#dial(url)
    this.#joined.set(node, { url, connection })
    if (known === undefined) this.#connections.push(connection)
    else {
      this.#connections[this.#connections.indexOf(known.connection)] = connection
      known.connection.passOn(connection)
      known.connection.close()
    }
  }

  #part(node: string): void {
    const known = this.#joined.get(node)
    const at = known === undefined ? -1 : this.#connections.indexOf(known.connection)
    if (known === undefined || at < 0) return
    this.#joined.delete(node)
    this.#connections.splice(at, 1)
    known.connection.passOn(this.anywhere)
    known.connection.close()
  }

  /**
   * Whether all other nodes that answer, and they are a majority, go to a different leader. Then the node may be cut
   * off without knowing it.
   */
  #isPassedBy(node: string, group: string): boolean {
    const since = performance.now() - saidMs
    const others = [...this.#said].filter(([name, { at }]) => name !== node && at > since)
    return (
      others.length > this.#connections.length / 2 &&
      others.every(([, { leaders }]) => leaders[group] !== node)
    )
  }
}
