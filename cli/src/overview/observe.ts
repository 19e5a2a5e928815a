/**
 * Reads the overview of a running cluster: one request to each node and one to the launcher for each poll. A slow
 * node does not delay the poll: its last response counts for a while, and then the node counts as silent.
 */
import { advertisedNodes } from '@synod/cluster/config/tls-client.ts'
import type { ClusterView } from '@synod/cluster/launcher/http.ts'
import type { NodeStatusReport } from '@synod/cluster/node/status/node-status.ts'
import { overviewOf, type PolledNode } from './assemble.ts'
import { type DebouncedStatus, debounceStatus } from './health/debounce.ts'
import { Latest, type Read } from './latest.ts'
import type { ChecksView, Overview } from './overview.ts'

type NodeAt = Pick<PolledNode, 'id' | 'url'>

export interface Sources {
  /** One is enough: the others are learned from its answer, or from the launcher. */
  readonly nodes: readonly NodeAt[]
  /** The URL of the launcher or of the base port. Undefined if the nodes have no common launcher. */
  readonly launcher: string | undefined
  /** Resolves to the JSON of a successful answer, and rejects otherwise. */
  get(url: string, timeoutMs: number): Promise<unknown>
  /** Called with the nodes that a server lists, before they get a request. */
  onNodes?(sourceUrl: string, nodes: readonly NodeAt[]): void
  /** Learns from each look. */
  readonly proof?: { look(nodes: readonly PolledNode[]): ChecksView }
}

/** A node that hangs is asked again then. */
const answerWithinMs = 4_000
/** Whoever looks again sooner sees the same overview. */
const minMs = 240
/** What was seen longer ago says nothing about since when something is so. */
const memoryMs = 5_000

export class ClusterObserver {
  readonly #sources: Sources
  readonly #launcher = new Latest<ClusterView>()
  readonly #answers = new Map<string, Latest<NodeStatusReport>>()
  #nodes: readonly NodeAt[]
  #reported: readonly NodeAt[] = []
  #seen: Promise<Overview> | undefined
  #seenAt = Number.NEGATIVE_INFINITY
  #before: Overview | undefined
  #steady: DebouncedStatus | undefined

  constructor(sources: Sources) {
    this.#sources = sources
    this.#nodes = sources.nodes
  }

  /** `withinMs`: how long to wait for nodes that do not answer at once. */
  look(withinMs = 200): Promise<Overview> {
    const now = performance.now()
    if (this.#seen !== undefined && now - this.#seenAt < minMs) return this.#seen
    if (now - this.#seenAt > memoryMs) this.#before = undefined
    this.#seenAt = now
    this.#seen = this.#look(withinMs)
    return this.#seen
  }

  async #look(withinMs: number): Promise<Overview> {
    const launcher = await this.#askLauncher(withinMs)
    if (launcher !== undefined) {
      const sourceUrl = this.#sources.launcher ?? ''
      this.#nodes = advertisedNodes(sourceUrl, launcher).map(({ id, url }) => ({ id, url }))
      this.#sources.onNodes?.(sourceUrl, this.#nodes)
    }
    const nodes = await this.#askNodes(launcher, withinMs)
    const proof = this.#sources.proof?.look(nodes)
    const overview = overviewOf({
      atMs: Date.now(),
      nodes,
      ...(launcher && { launcher }),
      ...(proof && { proof }),
      ...(this.#before && { before: this.#before }),
    })
    this.#before = overview
    this.#steady = debounceStatus(this.#steady, overview.verdict, performance.now())
    return { ...overview, verdict: this.#steady.shown }
  }

  async #askLauncher(withinMs: number): Promise<ClusterView | undefined> {
    const { launcher, get } = this.#sources
    if (launcher === undefined) return undefined
    const ask = () => get(`${launcher}/api/cluster`, answerWithinMs) as Promise<ClusterView>
    return (await this.#launcher.read(ask, withinMs)).value
  }

  async #askNodes(launcher: ClusterView | undefined, withinMs: number): Promise<readonly PolledNode[]> {
    const responses = await Promise.all(
      this.#nodes.map(async (node): Promise<PolledNode> => {
        const state = launcher?.nodes.find(({ id }) => id === node.id)?.state
        // They answer nothing. A paused one would even hold on to each request.
        if (state === 'killed' || state === 'paused') return node
        const { value, ...failure } = await this.#ask(node, withinMs)
        return { ...node, ...(value && { now: value }), ...failure }
      }),
    )
    // A node that starts with an empty disk knows only the founding members.
    const source = responses.find(({ now }) => now?.ready) ?? responses.find(({ now }) => now !== undefined)
    const all = source?.now && advertisedNodes(source.url, source.now)
    if (launcher !== undefined || source === undefined || all === undefined) return responses
    if (all.length > 1) this.#sources.onNodes?.(source.url, all)
    const before = this.#reported
    this.#reported = all
    if (isSame(all, this.#nodes)) {
      // [ME13] A given URL is kept until the cluster reports a move.
      const moved = all.filter(({ id, url }) => before.some(node => node.id === id && node.url !== url))
      this.#nodes = this.#nodes.map(node => moved.find(({ id }) => id === node.id) ?? node)
      return responses
    }
    // An application with one process does not know its own address.
    this.#nodes = all.length === 1 ? all.map(node => ({ ...node, url: source.url })) : all
    return this.#askNodes(launcher, withinMs)
  }

  #ask({ url }: NodeAt, withinMs: number): Promise<Read<NodeStatusReport>> {
    const answers = this.#answers.get(url) ?? new Latest<NodeStatusReport>()
    this.#answers.set(url, answers)
    const ask = async () => (await this.#sources.get(`${url}/admin/now`, answerWithinMs)) as NodeStatusReport
    return answers.read(ask, withinMs)
  }
}

function isSame(some: readonly NodeAt[], others: readonly NodeAt[]): boolean {
  return some.length === others.length && some.every(({ id }, at) => id === others[at]?.id)
}
