/**
 * Routes each request to the leader of its key's group; any other node would have to forward it. The router keeps a
 * connection to every node, the shard map and the known leaders. These are hints: stale data only costs a hop.
 */
import { hasLeft, locate, type NodeAddress, type RoutesAnswer, type ShardMap } from '@synod/actors'
import type { NodeId } from '@synod/runtime/protocol'
import { urlOfMember } from '../config/endpoint.ts'
import { Connection } from './connection.ts'
import type { LeaderChange } from './leader-reports.ts'
import { LeaderTable } from './leader-table.ts'
import type { OnKey } from './optimistic-retry.ts'
import type { ClientTls } from './options.ts'
import { releaseOf, requestOf, toBeFilledIn } from './request.ts'

/** How often the routes are polled. Changes of leader do not wait for this. */
const pollIntervalMs = 1_000
const askMs = 2_000

/** A node whose address came from the shard map. */
interface JoinedNode {
  readonly url: string
  readonly connection: Connection
}

export class Router {
  /** To the configured URLs, and then to nodes that have joined since. */
  readonly #connections: Connection[]
  readonly #joined = new Map<string, JoinedNode>()
  readonly #dial: (url: string) => Connection
  readonly #isSecure: boolean
  readonly #home: number
  #map: ShardMap | undefined
  readonly #leaders = new LeaderTable<Connection>({
    nowMs: () => performance.now(),
    nodeCount: () => this.#connections.length,
  })
  #nextPollMs = 0

  constructor(urls: readonly string[], startAt: number, token?: string, tls?: ClientTls) {
    this.#dial = url =>
      new Connection(
        url,
        token,
        it => this.#onConnectionChange(it),
        tls,
        (report, it) => this.#follow(this.#leaders.onReport(it, report)),
      )
    this.#connections = urls.map(this.#dial)
    this.#isSecure = urls.some(url => /^(http|ws)s:/.test(new URL(url).protocol))
    this.#home = startAt % urls.length
  }

  /**
   * For requests without a group: the home connection or, while it is down, the next open one. If none is open, it
   * prefers one that can report a rejected token.
   */
  get anywhere(): Connection {
    return (
      this.#firstOpen(() => true) ??
      this.#connections.find(one => one.isDenied) ??
      (this.#connections[this.#home] as Connection)
    )
  }

  /** The replication group of a key. Undefined without a shard map, and in a quorum keyspace. */
  groupOf(keyspace: string, key: string): string | undefined {
    // If a key is not a string, the node's response explains the error.
    if (this.#connections.length === 1 || typeof key !== 'string') return undefined
    this.#pollWhenDue()
    return this.#map === undefined ? undefined : locate(this.#map, keyspace, key)?.group
  }

  /** The connection to the group's leader, or else to a node that knows the leader, or else any. */
  toGroup(group: string | undefined): Connection {
    const leader = group === undefined ? undefined : this.#leaders.leaderOf(group)
    if (group === undefined || leader === undefined) return this.anywhere
    return (
      this.#connections.find(connection => connection.node === leader) ??
      this.#firstOpen(connection => this.#leaders.agrees(connection, group)) ??
      this.anywhere
    )
  }

  /** Whether the keys may lie in several groups. A client with one URL has no shard map. */
  spansGroups(keys: readonly OnKey[]): boolean {
    const map = this.#map
    if (map === undefined) return keys.length > 1
    return new Set(keys.map(({ keyspace, key }) => locate(map, keyspace, key)?.group)).size > 1
  }

  /** [CL19] A connection for a request that these have failed. */
  except(tried: ReadonlySet<Connection>, group?: string): Connection | undefined {
    return this.#connections.find(
      one => one.isOpen && !tried.has(one) && (group === undefined || !this.#leaders.isOutdated(one, group)),
    )
  }

  /** Whether `except` has a result or may soon have one, or the group is recovering from a failover (CL24). */
  shouldRetry(tried: ReadonlySet<Connection>, group: string | undefined): boolean {
    if (group !== undefined && this.#leaders.isRecovering(group)) return true
    return this.except(tried, group) !== undefined || this.#connections.some(one => one.isStarting)
  }

  /** Searches from the home connection on. */
  #firstOpen(isSuitable: (connection: Connection) => boolean): Connection | undefined {
    const connections = this.#connections
    for (let offset = 0; offset < connections.length; offset++) {
      const connection = connections[(this.#home + offset) % connections.length]
      if (connection?.isOpen && isSuitable(connection)) return connection
    }
    return undefined
  }

  /** [CL23] Moves open requests from outdated nodes to the new leader of their group. */
  #follow(changes: readonly LeaderChange[]): void {
    for (const change of changes) {
      const to = this.toGroup(change.group)
      for (const from of this.#connections) {
        if (from === to || !this.#leaders.mustLeave(from, from.node, change)) continue
        const releases = from.passOnGroup(change.group, to).flatMap(request => releaseOf(request) ?? [])
        // If a release is lost, its claim expires.
        for (const release of releases) from.call(release, performance.now() + askMs, () => undefined)
      }
    }
  }

  /** If a connection is down while another is open, its requests move there. */
  #onConnectionChange(changed: Connection): void {
    if (!changed.isOpen) this.#leaders.onDisconnect(changed)
    else if (this.#connections.length > 1) this.#poll(changed)
    const to = this.anywhere
    if (!to.isOpen && !to.isDenied) return
    for (const connection of this.#connections)
      if (!connection.isOpen && connection !== to) connection.passOn(to)
    // [CL40] Calls fail only after an attempt to connect, whose backoff thus also slows a caller's retry loop.
    if (this.#connections.every(one => one.isDenied)) to.failPending()
  }

  close(): void {
    for (const connection of this.#connections) connection.close()
  }

  #pollWhenDue(): void {
    const now = performance.now()
    if (now < this.#nextPollMs) return
    this.#nextPollMs = now + pollIntervalMs
    for (const connection of this.#connections) if (connection.isOpen) this.#poll(connection)
  }

  #poll(connection: Connection): void {
    connection.call(
      requestOf({ type: 'routes', deadlineMs: toBeFilledIn }),
      performance.now() + askMs,
      response => {
        const routes = response as RoutesAnswer | { readonly type: 'failed' | 'noAnswer' }
        if (routes.type === 'routes') this.#onRoutes(connection, routes)
      },
    )
  }

  #onRoutes(connection: Connection, routes: RoutesAnswer): void {
    connection.arrivedAt(routes.node)
    if (this.#map === undefined || routes.map.epoch >= this.#map.epoch) {
      this.#map = routes.map
      const { nodes = {} } = routes.map
      for (const [node, { at }] of Object.entries(nodes)) {
        if (at && !hasLeft(routes.map, node as NodeId)) this.#addNode(node, at)
      }
      for (const node of this.#joined.keys()) {
        if (!Object.hasOwn(nodes, node) || hasLeft(routes.map, node as NodeId)) this.#removeNode(node)
      }
    }
    // The new map may have retired this connection.
    if (connection.isOpen) this.#follow(this.#leaders.onRoutes(connection, routes))
  }

  /** [CL16] Connects to a node that joined later, because all nodes that the client knew may leave. */
  #addNode(node: string, at: NodeAddress): void {
    const known = this.#joined.get(node)
    const url = urlOfMember(this.#isSecure ? { ...at, isSecure: true } : at)
    const isConnected = this.#connections.some(one => one !== known?.connection && one.node === node)
    if (known?.url === url || isConnected) return
    const connection = this.#dial(url)
    this.#joined.set(node, { url, connection })
    if (known === undefined) this.#connections.push(connection)
    else {
      this.#connections[this.#connections.indexOf(known.connection)] = connection
      this.#retire(known.connection, connection)
    }
  }

  #removeNode(node: string): void {
    const known = this.#joined.get(node)
    const at = known === undefined ? -1 : this.#connections.indexOf(known.connection)
    if (known === undefined || at < 0) return
    this.#joined.delete(node)
    this.#connections.splice(at, 1)
    this.#retire(known.connection, this.anywhere)
  }

  #retire(connection: Connection, successor: Connection): void {
    connection.passOn(successor)
    connection.close()
    this.#leaders.onDisconnect(connection)
  }
}
