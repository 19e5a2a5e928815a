/** The cluster that this dashboard shows: its nodes, and its launcher if they have a common one. */

import type { FoundCluster } from '@synod/cli'
import {
  addRoutes,
  CheckScheduler,
  ClusterObserver,
  type ClusterView,
  type DashboardSettings,
  sendRequest,
  viewerToken,
} from '@synod/cli/edge'
import type { ChecksView, Overview } from '@synod/cli/overview'
import type { SavedRecording } from '../saved/saved-recording.ts'
import { type AnswerOrProblem, askNode, getJson } from './ask-node.ts'
import { askLauncher } from './launcher.ts'
import type { NodeToken } from './node-token.ts'
import { Nodes } from './nodes.ts'

const recordTimeoutMs = 10_000

export class Cluster {
  /** The URL of the launcher's API. */
  readonly launcher: string | undefined
  readonly role: 'viewer' | 'operator'
  /** The built-in token of `role`. */
  readonly nodeToken: NodeToken
  /** The URL by which the command line finds this cluster. */
  readonly address: string
  /** Undefined if the cluster runs. */
  readonly saved: SavedRecording | undefined
  /** Known once `failedCheck` has reached a node. */
  name: string | undefined
  readonly #nodes: Nodes
  readonly #observer: ClusterObserver
  readonly #proof: CheckScheduler | undefined
  #onCheckError: ((error: Error) => void) | undefined
  #hasReachedNode = false

  constructor(
    { launcher, nodes }: Pick<DashboardSettings, 'launcher' | 'nodes'>,
    nodeToken: NodeToken,
    saved?: SavedRecording,
    ofOperator?: Cluster,
  ) {
    this.role = ofOperator === undefined ? 'operator' : 'viewer'
    this.saved = saved
    this.launcher = launcher
    this.nodeToken = nodeToken
    this.address = launcher ?? nodes[0]?.url ?? ''
    if (ofOperator !== undefined) {
      this.address = ofOperator.address
      this.#nodes = ofOperator.#nodes
      this.#proof = ofOperator.#proof
      this.#observer = ofOperator.#observer
      return
    }
    this.#nodes = new Nodes(nodes, nodeToken)
    const get = (url: string, timeoutMs: number) => getJson(url, nodeToken(), timeoutMs)
    const download = (url: string, signal: AbortSignal) => sendRequest(url, { token: nodeToken(), signal })
    const headers = { 'Content-Type': 'application/json' }
    const send = (method: string, url: string, body?: object): Promise<Response> =>
      sendRequest(url, { method, headers, body, token: nodeToken(), timeoutMs: recordTimeoutMs })
    const recording = { send, warn: (message: string): void => this.#onCheckError?.(new Error(message)) }
    this.#proof = saved === undefined ? new CheckScheduler({ get, download, recording }) : undefined
    this.#observer = new ClusterObserver({
      nodes,
      launcher,
      get,
      onNodes: addRoutes,
      ...(this.#proof && { proof: this.#proof }),
    })
  }

  /** The same cluster, read with the viewer token, so that the nodes decide what a viewer sees. It shares the polls. */
  asViewer(): Cluster {
    const token = (): string => viewerToken(this.nodeToken())
    return new Cluster({ launcher: this.launcher, nodes: [] }, token, this.saved, this)
  }

  /** The current token. Code that outlives a request keeps `nodeToken` instead. */
  get adminToken(): string {
    return this.nodeToken()
  }

  /** The moment that a live page shows, in Unix milliseconds. A saved recording stands still at its end. */
  get nowMs(): number {
    return this.saved?.toMs ?? Date.now()
  }

  /** Throws if there is a launcher that does not answer. */
  async view(): Promise<ClusterView> {
    if (this.launcher === undefined) return this.#nodes.view()
    return askLauncher<ClusterView>(this.launcher, '/api/cluster', this.adminToken)
  }

  /** Undefined if there is no such member. Throws as `view` does. */
  async memberUrl(node: string): Promise<string | undefined> {
    // A caller has the name from `view`, and asking the nodes again would wait for those that are down.
    const nodes = this.launcher === undefined ? this.#nodes.known : (await this.view()).nodes
    return nodes.find(({ id }) => id === node)?.url
  }

  /** The state in this moment. Everybody who asks within a quarter of a second sees the same. */
  overview(): Promise<Overview> {
    return this.#observer.look()
  }

  /** The failed consistency check, if any. Reading it keeps the checks running, so that a repair clears it. */
  async failedCheck(): Promise<ChecksView | undefined> {
    // The nodes may have recorded a mismatch before this process started.
    if (this.#proof === undefined || (this.#hasReachedNode && !this.#proof.hasFailed)) return undefined
    const { cluster, nodes, proof } = await this.overview()
    this.#hasReachedNode ||= Object.values(nodes).some(({ state }) => state === 'ready')
    if (this.#hasReachedNode) this.name = cluster
    return proof
  }

  /** Runs until the process exits. */
  startUnattendedChecks(onError: (error: Error) => void): void {
    this.#onCheckError = onError
    void this.#proof?.runUnattended(() => this.overview(), onError)
  }

  /** The nodes that answer, for what the command line reads from them, too. */
  async running(): Promise<FoundCluster> {
    const nodes = Object.entries((await this.overview()).nodes)
    const ready = nodes.filter(([, { state }]) => state === 'ready')
    return {
      nodes: ready.map(([id, { url }]) => ({ id, url })),
      launcher: undefined,
      token: this.adminToken,
    }
  }

  /** As `POST /api/faults`. Throws if there is no launcher, or if it refuses. */
  async cause(fault: object): Promise<void> {
    if (this.launcher === undefined) throw new Error('these nodes are not managed by a launcher')
    await askLauncher(this.launcher, '/api/faults', this.adminToken, fault)
  }

  /** `path` begins after `/admin`. */
  ask<Answer>(url: string, path: string): Promise<AnswerOrProblem<Answer>> {
    return askNode<Answer>(url, path, this.adminToken)
  }
}
