/** `cluster nodes`: each node, its memory, and its links. */

import { duration } from '@synod/cluster/text/format.ts'
import type { LinkStatus } from '@synod/runtime/host'
import { askAll, type NodeAnswer, problems } from '../admin-client/ask-nodes.ts'
import { colour, table } from '../program/output.ts'
import { queryCommand } from '../program/query-command.ts'

interface NodeView {
  readonly ready: boolean
  readonly incarnation: string
  readonly amnesiac: boolean
  readonly pid: number
  readonly uptimeMs: number
  readonly memoryBytes: number
  readonly turn: number
  readonly kernel: { readonly actors: number; readonly events: number } | null
}
interface Seen {
  readonly status: NodeAnswer<NodeView>
  readonly links: NodeAnswer<readonly LinkStatus[]>
}

const suspicionNote =
  'suspicion (phi) is near 0 while heartbeats arrive on time, and grows while they are late'

export const nodes = queryCommand<object, readonly Seen[]>({
  examples: ['nodes', 'nodes --json'],
  async fetch(found) {
    const [statuses, links] = await Promise.all([
      askAll<NodeView>(found, '/status'),
      askAll<readonly LinkStatus[]>(found, '/links'),
    ])
    return statuses.flatMap((status, at) => {
      const link = links[at]
      return link === undefined ? [] : [{ status, links: link }]
    })
  },
  show(seen) {
    const rows = seen.flatMap(({ status }) =>
      'answer' in status ? [{ id: status.id, ...status.answer }] : [],
    )
    const links = seen.flatMap(({ links: response }) =>
      'answer' in response ? response.answer.map(link => ({ id: response.id, ...link })) : [],
    )
    const nodeTable = table(rows, [
      { title: 'node', value: row => row.id },
      { title: 'ready', value: row => row.ready },
      { title: 'pid', value: row => row.pid },
      { title: 'uptime', right: true, value: row => duration(row.uptimeMs) },
      { title: 'memory', right: true, value: row => `${Math.round(row.memoryBytes / 2 ** 20)} MiB` },
      { title: 'disk commits', right: true, value: row => row.turn },
      { title: 'actors', right: true, value: row => row.kernel?.actors },
      { title: 'events', right: true, value: row => row.kernel?.events },
      {
        title: 'incarnation',
        value: row => row.incarnation + (row.amnesiac ? ' (lost its durable state)' : ''),
      },
    ])
    const linkTable = table(links, [
      { title: 'link', value: link => `${link.id} → ${link.peer}` },
      { title: 'state', value: link => (link.reachable ? 'up' : link.state) },
      {
        title: 'rtt',
        right: true,
        value: link => (link.rttMs === undefined ? null : `${link.rttMs.toFixed(2)} ms`),
      },
      {
        title: 'suspicion',
        right: true,
        value: link => (Number.isFinite(link.phi) ? Number(link.phi).toFixed(1) : null),
      },
      { title: 'sent', right: true, value: link => link.sent },
      { title: 'received', right: true, value: link => link.received },
      { title: 'dropped', right: true, value: link => link.dropped },
      { title: 'queued', right: true, value: link => `${link.queuedBytes} B` },
      { title: 'last close reason', value: link => link.lastClose },
    ])
    return `${problems(seen.map(one => one.status))}${nodeTable}\n\n${linkTable}\n${colour.dim(suspicionNote)}`
  },
})
