/** Performs the operations of a scenario on a running cluster. */
import { setTimeout as sleep } from 'node:timers/promises'
import { partsOf } from '@synod/actors'
import type { FaultOrderInput } from '@synod/cluster/launcher/faults/fault-requests.ts'
import { listed } from '@synod/cluster/text/format.ts'
import { orderAny } from '../admin-client/ask-nodes.ts'
import { answerOf, bodyOf, getJson, type NodeAt, request } from '../admin-client/find-cluster.ts'
import { joinNode } from '../admin-client/join-node.ts'
import { moveShard, presentMap } from '../admin-client/move-shard.ts'
import { addRoutes } from '../admin-client/node-routes.ts'
import { factsOf } from '../admin-client/request-failure.ts'
import { ClusterObserver } from '../overview/observe.ts'
import type { Overview } from '../overview/overview.ts'
import { finalCheck } from './final-check.ts'
import { LostDisk } from './lost-disk.ts'
import type { ScenarioCluster } from './preconditions.ts'
import type { ScenarioDriver } from './run.ts'
import { Ended, type NodeResponse, type Roles, Stopped } from './scenario.ts'
import { Shoppers } from './shoppers.ts'
import { until } from './steps.ts'

/** A checkout responds within 13 s. */
const checkoutTimeoutMs = 30_000
const responseTimeoutMs = 4_000
/** Replicas move one group at a time. */
const drainTimeoutMs = 120_000

export class ClusterDriver implements ScenarioDriver {
  readonly cast: Roles = {}
  readonly seconds: number
  followed: readonly string[] = []
  brokenMs = 0
  onProgress: ScenarioDriver['onProgress'] = () => undefined
  readonly #cluster: ScenarioCluster
  readonly #stop: AbortSignal
  readonly #observer: ClusterObserver
  readonly #lostDisks: LostDisk[] = []
  readonly #nodes: NodeAt[]
  readonly #addedNodes = new Set<string>()
  /** By moved shard. */
  readonly #originalGroups = new Map<string, string>()
  #canStop = true
  #shoppers: Shoppers | undefined

  constructor(cluster: ScenarioCluster, seconds: number, stop: AbortSignal) {
    this.#cluster = cluster
    this.#nodes = [...cluster.nodes]
    this.seconds = seconds
    this.#stop = stop
    const get = (url: string, timeoutMs: number) => getJson(url, cluster.token, timeoutMs)
    this.#observer = new ClusterObserver({ ...cluster, get, onNodes: addRoutes })
  }

  get nodes(): readonly string[] {
    return this.#nodes.map(({ id }) => id)
  }
  get paid(): number {
    return this.#shoppers?.paid ?? 0
  }
  get checkoutsPerSecond(): number {
    return this.#shoppers?.perSecond ?? 0
  }

  async look(): Promise<Overview> {
    this.#throwIfStopped()
    const overview = await this.#observer.look()
    const isQuiet = Object.values(overview.nodes).every(
      ({ state }) => state === 'silent' || state === 'stopped',
    )
    if (isQuiet) await this.#askLauncher('GET', 'cluster')
    return overview
  }

  ask<Body>(node: string, path: string): Promise<Body> {
    this.#throwIfStopped()
    return getJson(
      `${this.#urlOf(node)}/admin${path}`,
      this.#cluster.token,
      responseTimeoutMs,
    ) as Promise<Body>
  }

  async call(
    node: string,
    method: 'GET' | 'PUT' | 'POST',
    path: string,
    body?: unknown,
  ): Promise<NodeResponse> {
    this.#throwIfStopped()
    const { token } = this.#cluster
    const response = await request(`${this.#urlOf(node)}${path}`, { method, token, body })
    return { status: response.status, body: await bodyOf(response) }
  }

  async pause(ms: number): Promise<void> {
    this.#throwIfStopped()
    await sleep(ms)
  }

  async openShop(users: number): Promise<void> {
    this.#throwIfStopped()
    const { nodes, token } = this.#cluster
    this.#shoppers = new Shoppers(
      nodes.map(node => ({ ...node, token })),
      users,
    )
    await this.#shoppers.prepare()
    this.#shoppers.begin()
  }

  async fault(order: FaultOrderInput): Promise<void> {
    this.#throwIfStopped()
    this.brokenMs = Date.now()
    await this.#askLauncher('POST', 'faults', order)
  }

  async join(): Promise<string> {
    this.#throwIfStopped()
    const { id, url } = await joinNode(this.#cluster, this.#addedNodes)
    if (!this.nodes.includes(id)) this.#nodes.push({ id, url })
    this.#addedNodes.add(id)
    return id
  }

  async leave(nodes: readonly string[]): Promise<void> {
    for (const node of nodes) await orderAny(this.#cluster, '/nodes', { node, leaves: true })
    await until(
      this,
      drainTimeoutMs,
      `${listed(nodes)} still hosted replicas`,
      ({ nodes: seen, groups, progress }) => {
        this.say(progress ?? '')
        const isOver = nodes.every(node => seen[node]?.change === 'left')
        return (isOver && Object.values(groups).every(({ changes }) => changes !== true)) || undefined
      },
    )
    for (const node of nodes) this.#addedNodes.delete(node)
  }

  async move(shard: string, group: string): Promise<string> {
    this.#throwIfStopped()
    const [home] = partsOf(await presentMap(this.#cluster), shard)
    if (home !== undefined && !this.#originalGroups.has(shard)) this.#originalGroups.set(shard, home.group)
    return (await moveShard(this.#cluster, { shard, group }, line => this.say(line))).group
  }

  async undo(): Promise<void> {
    await this.#askLauncher('DELETE', 'faults')
    for (const [shard, group] of this.#originalGroups) await this.move(shard, group)
    if (this.#addedNodes.size > 0) await this.leave([...this.#addedNodes])
  }

  loseDisk(node: string): number {
    const disk = new LostDisk(this.#cluster.data, node)
    this.#lostDisks.push(disk)
    return disk.bytes
  }

  say(seen: string): void {
    this.onProgress(seen)
  }

  startCleanup(): void {
    this.#canStop = false
  }

  async prove(): Promise<string> {
    const shoppers = this.#shoppers
    const { token } = this.#cluster
    const nodes = this.#nodes
    const get = (url: string) => getJson(url, token)
    if (shoppers === undefined) return finalCheck({ nodes, get }, text => this.say(text))
    await shoppers.end(checkoutTimeoutMs, () => this.#askLauncher('GET', 'cluster'))
    const own = await shoppers.verify(path => get(`${nodes[0]?.url}${path}`))
    this.say(own)
    const all = await finalCheck({ nodes, get }, text => this.say(`${own}; ${text}`))
    for (const disk of this.#lostDisks) disk.forget()
    return `${own}; ${all}`
  }

  close(): void {
    this.#shoppers?.close()
  }

  /** Throws `Ended`. */
  async #askLauncher(method: 'GET' | 'POST' | 'DELETE', path: string, body?: FaultOrderInput): Promise<void> {
    const { launcher, token } = this.#cluster
    const url = `${launcher}/api/${path}`
    try {
      await answerOf(await request(url, { method, token, ...(body && { body }) }), url)
    } catch (error) {
      // A running launcher accepts connections, however busy it is.
      const isGone = factsOf(error).isConnectionRefused
      throw isGone ? new Ended('the cluster has stopped') : error
    }
  }

  #urlOf(node: string): string {
    return this.#nodes.find(({ id }) => id === node)?.url ?? ''
  }

  #throwIfStopped(): void {
    if (this.#canStop && this.#stop.aborted) throw new Stopped()
  }
}
