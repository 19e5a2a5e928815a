/** The cluster as its nodes tell it, if they have no common launcher because they run on several machines. */

import { setTimeout as sleep } from 'node:timers/promises'
import { addRoutes, advertisedNodes, type ClusterView, type NodeStatus } from '@synod/cli/edge'
import { askNode } from './ask-node.ts'
import type { NodeToken } from './node-token.ts'

const lookEveryMs = 250

type Known = Pick<NodeStatus, 'id' | 'url'>
interface Status {
  readonly cluster: string
  readonly ready: boolean
  readonly pid: number
  /** Every node knows all members. */
  readonly nodes: readonly Known[]
}

export class Nodes {
  readonly #adminToken: NodeToken
  #cluster = 'unknown'
  #known: readonly Known[]
  #isComplete = false

  /** One node is enough, but its node must answer once before the others are known. */
  constructor(nodes: readonly Known[], adminToken: NodeToken) {
    this.#adminToken = adminToken
    this.#known = nodes
  }

  get known(): readonly Known[] {
    return this.#known
  }

  /** Of the members that are known so far. */
  urls(): readonly string[] {
    return this.#known.map(({ url }) => url)
  }

  async view(): Promise<ClusterView> {
    if (!this.#isComplete) await this.#ask()
    const nodes = await this.#ask()
    const none = { data: null, launcherPid: null, faultsAllowed: false, faults: [], dashboard: null }
    return { cluster: this.#cluster, nodes, ...none }
  }

  /** All members, as soon as one of them is ready. */
  async members(): Promise<readonly Known[]> {
    while (!(await this.view()).nodes.some(({ state }) => state === 'ready')) await sleep(lookEveryMs)
    return this.#known
  }

  async #ask(): Promise<NodeStatus[]> {
    const ask = async (node: Known) => ({
      node,
      response: await askNode<Status>(node.url, '/status', this.#adminToken()),
    })
    const all = await Promise.all(this.#known.map(ask))
    const statuses = all.flatMap(({ node, response }) =>
      'answer' in response ? [{ ...response.answer, node }] : [],
    )
    // A node that starts with an empty disk knows only the founding members.
    const first = statuses.find(({ ready }) => ready) ?? statuses[0]
    if (first !== undefined) {
      const { cluster, node } = first
      const nodes = advertisedNodes(node.url, first)
      this.#cluster = cluster
      // A process that is alone need not know its own address.
      this.#known = nodes.length === 1 ? nodes.map(({ id }) => ({ id, url: node.url })) : nodes
      addRoutes(node.url, this.#known)
      this.#isComplete = true
    }
    return all.map(({ node: { id, url }, response }) => {
      if ('problem' in response)
        return { id, url, state: 'stopped', pid: null, restarts: 0, detail: response.problem }
      const { ready, pid } = response.answer
      return { id, url, state: ready ? 'ready' : 'starting', pid, restarts: 0, detail: '' }
    })
  }
}
