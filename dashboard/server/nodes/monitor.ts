/** Reads the nodes' logs, and keeps what cannot be read any more once a node is down. */
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { type LogLine, logToStderr, nodeLog, readLogTail, recentLines } from '@synod/cli/edge'
import type { Cluster } from '../cluster/cluster.ts'
import type { EventLogs } from '../history/event-logs.ts'

export interface NodeLog {
  /** Oldest first. */
  readonly lines: readonly LogLine[]
  /** Why the lines are missing or may be out of date. */
  readonly warning?: string
}

const pollMs = 5_000

export class NodeMonitor {
  readonly #cluster: Cluster
  readonly #lines = new Map<string, readonly LogLine[]>()

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  /** Polls until the process exits. With a launcher, a dead node's files are readable, so it returns at once. */
  async follow(eventLogs: EventLogs): Promise<void> {
    while (this.#cluster.launcher === undefined) {
      try {
        const { nodes } = await this.#cluster.view()
        for (const id of this.#lines.keys()) if (!nodes.some(node => node.id === id)) this.#lines.delete(id)
        await Promise.all([eventLogs.poll(nodes), ...nodes.map(({ id, url }) => this.log(id, url))])
      } catch (error) {
        logToStderr(`cannot poll the nodes: ${String(error)}`)
      }
      await sleep(pollMs, undefined, { ref: false })
    }
  }

  /** `id` must be a member of the cluster, because it becomes part of a path. */
  async log(id: string, url: string): Promise<NodeLog> {
    const cluster = this.#cluster
    if (cluster.saved !== undefined) return { lines: [], warning: 'A saved recording contains no logs.' }
    const response = await cluster.ask<readonly LogLine[]>(url, '/logs')
    if ('answer' in response) {
      this.#lines.set(id, response.answer)
      return { lines: response.answer }
    }
    const data = cluster.launcher === undefined ? null : (await cluster.view()).data
    if (data !== null) {
      return readLogTail(join(data, id, nodeLog)).then(
        tail => ({ lines: recentLines(tail, [cluster.adminToken]) }),
        (error: Error) => ({ lines: [], warning: `Cannot read the log of ${id}: ${error.message}` }),
      )
    }
    const warning = `${id} ${response.problem}. Its latest log lines are available only on its host.`
    return { lines: this.#lines.get(id) ?? [], warning }
  }
}
