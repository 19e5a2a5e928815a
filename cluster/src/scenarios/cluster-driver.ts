/** A running cluster as the stage of a story. */
import { setTimeout as sleep } from 'node:timers/promises'
import { partsOf } from '@synod/actors'
import { orderAny } from '../admin-client/ask-nodes.ts'
import { bodyOf } from '../admin-client/call-node.ts'
import { answerOf, getJson, type NodeAt, request } from '../admin-client/find-cluster.ts'
import { joinNode } from '../admin-client/join-node.ts'
import { moveShard, presentMap } from '../admin-client/move-shard.ts'
import type { FaultOrderInput } from '../launcher/faults/fault-requests.ts'
import { ClusterObserver } from '../overview/observe.ts'
import type { Overview } from '../overview/overview.ts'
import { Failure } from '../process/failure.ts'
import { listed } from '../text/format.ts'
import { proveAll } from './final-check.ts'
import { LostDisk } from './lost-disk.ts'
import type { Breakable } from './preconditions.ts'
import type { Stage } from './run.ts'
import { type Answered, type Cast, Ended, Stopped } from './scenario.ts'
import { Shoppers } from './shoppers.ts'
import { until } from './steps.ts'

/** A checkout has an answer after 13 s at the latest. */
const decidedWithinMs = 30_000
const answerWithinMs = 4_000
/** Groups move one after the other. */
const leaveWithinMs = 120_000

export class LiveStage implements Stage {
  readonly cast: Cast = {}
  readonly seconds: number
  followed: readonly string[] = []
  brokenMs = 0
  onSaid: Stage['onSaid'] = () => undefined
  readonly #cluster: Breakable
  readonly #stop: AbortSignal
  readonly #observer: ClusterObserver
  readonly #lost: LostDisk[] = []
  readonly #nodes: NodeAt[]
  /** They joined for this story. */
  readonly #guests = new Set<string>()
  /** Shard → its group before this story. */
  readonly #homes = new Map<string, string>()
  #canStop = true
  #shoppers: Shoppers | undefined

  constructor(cluster: Breakable, seconds: number, stop: AbortSignal) {
    this.#cluster = cluster
    this.#nodes = [...cluster.nodes]
    this.seconds = seconds
    this.#stop = stop
    const get = (url: string, timeoutMs: number) => getJson(url, cluster.token, timeoutMs)
    this.#observer = new ClusterObserver({ ...cluster, get })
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
    this.#mayGoOn()
    const overview = await this.#observer.look()
    const isQuiet = Object.values(overview.nodes).every(
      ({ state }) => state === 'silent' || state === 'stopped',
    )
    if (isQuiet) await this.#askLauncher('GET', 'cluster')
    return overview
  }

  ask<Answer>(node: string, path: string): Promise<Answer> {
    this.#mayGoOn()
    return getJson(
      `${this.#urlOf(node)}/admin${path}`,
      this.#cluster.token,
      answerWithinMs,
    ) as Promise<Answer>
  }

  async call(node: string, method: 'GET' | 'PUT' | 'POST', path: string, body?: unknown): Promise<Answered> {
    this.#mayGoOn()
    const { token } = this.#cluster
    const response = await request(`${this.#urlOf(node)}${path}`, { method, token, body })
    return { status: response.status, body: await bodyOf(response) }
  }

  async pause(ms: number): Promise<void> {
    this.#mayGoOn()
    await sleep(ms)
  }

  async openShop(users: number): Promise<void> {
    this.#mayGoOn()
    const { nodes, token } = this.#cluster
    this.#shoppers = new Shoppers(
      nodes.map(node => ({ ...node, token })),
      users,
    )
    await this.#shoppers.prepare()
    this.#shoppers.begin()
  }

  async fault(order: FaultOrderInput): Promise<void> {
    this.#mayGoOn()
    this.brokenMs = Date.now()
    await this.#askLauncher('POST', 'faults', order)
  }

  async join(): Promise<string> {
    this.#mayGoOn()
    const { id, url } = await joinNode(this.#cluster, this.#guests)
    if (!this.nodes.includes(id)) this.#nodes.push({ id, url })
    this.#guests.add(id)
    return id
  }

  async leave(nodes: readonly string[]): Promise<void> {
    for (const node of nodes) await orderAny(this.#cluster, '/nodes', { node, leaves: true })
    await until(
      this,
      leaveWithinMs,
      `${listed(nodes)} still hosted replicas`,
      ({ nodes: seen, groups, progress }) => {
        this.say(progress ?? '')
        const isOver = nodes.every(node => seen[node]?.change === 'left')
        return (isOver && Object.values(groups).every(({ changes }) => changes !== true)) || undefined
      },
    )
    for (const node of nodes) this.#guests.delete(node)
  }

  async move(shard: string, group: string): Promise<string> {
    this.#mayGoOn()
    const [home] = partsOf(await presentMap(this.#cluster), shard)
    if (home !== undefined && !this.#homes.has(shard)) this.#homes.set(shard, home.group)
    return (await moveShard(this.#cluster, { shard, group }, line => this.say(line))).group
  }

  async undo(): Promise<void> {
    await this.#askLauncher('DELETE', 'faults')
    for (const [shard, group] of this.#homes) await this.move(shard, group)
    if (this.#guests.size > 0) await this.leave([...this.#guests])
  }

  loseDisk(node: string): number {
    const disk = new LostDisk(this.#cluster.data, node)
    this.#lost.push(disk)
    return disk.bytes
  }

  say(seen: string): void {
    this.onSaid(seen)
  }

  beginEnd(): void {
    this.#canStop = false
  }

  async prove(): Promise<string> {
    const shoppers = this.#shoppers
    const { token } = this.#cluster
    const nodes = this.#nodes
    const get = (url: string) => getJson(url, token)
    if (shoppers === undefined) return proveAll({ nodes, get }, text => this.say(text))
    await shoppers.end(decidedWithinMs, () => this.#askLauncher('GET', 'cluster'))
    const own = await shoppers.proved(path => get(`${nodes[0]?.url}${path}`))
    this.say(own)
    const all = await proveAll({ nodes, get }, text => this.say(`${own}; ${text}`))
    for (const disk of this.#lost) disk.forget()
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
      // A launcher that runs listens, however busy it is.
      const isGone = error instanceof Failure && error.message.includes('ECONNREFUSED')
      throw isGone ? new Ended('the cluster has stopped') : error
    }
  }

  #urlOf(node: string): string {
    return this.#nodes.find(({ id }) => id === node)?.url ?? ''
  }

  #mayGoOn(): void {
    if (this.#canStop && this.#stop.aborted) throw new Stopped()
  }
}
