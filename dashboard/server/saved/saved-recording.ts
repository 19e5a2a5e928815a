/**
 * A saved recording (`cluster record`, `cluster sim --record`) that answers as its nodes did, so that everything that
 * reads a running cluster can read the file.
 */
import { basename } from 'node:path'
import { serve } from '@hono/node-server'
import { savedBlocks } from '@synod/cli'
import { type BlockReader, findRequests, sendRecording } from '@synod/cli/edge'
import type { NodeStatusReport } from '@synod/cli/overview'
import { type EventLogNote, eventLogNotes, groupOf, isAsker } from '@synod/cluster/recording'
import { Hono } from 'hono'

interface Group {
  readonly group: string
  readonly members: readonly string[]
}

export class SavedRecording {
  readonly nodes: readonly string[]
  /** Unix milliseconds, or the time of the simulation. */
  readonly fromMs: number
  readonly toMs: number
  /** Whether it has no lines for each second: a simulation writes none. */
  readonly isLineless: boolean
  readonly #name: string
  readonly #groups: readonly Group[]
  /** The launcher's own tape has no node. */
  readonly #blocks: readonly BlockReader[]

  /** Throws `Failure` if it is no recording. */
  constructor(path: string) {
    this.#name = basename(path)
    this.#blocks = savedBlocks(path)
    this.nodes = [...new Set(this.#blocks.map(({ node }) => node).filter(node => node !== ''))].sort()
    const notes = eventLogNotes(this.#blocks)
    const lines = notes.filter(({ name }) => name === 'second')
    this.isLineless = lines.length === 0
    const { endMs, members } = this.isLineless
      ? withoutLines(notes, this.#blocks)
      : { endMs: endOf(lines), members: membersIn(lines) }
    this.fromMs = Math.floor((this.isLineless ? notes : lines)[0]?.atMs ?? 0)
    this.toMs = endMs
    this.#groups = [...members].map(([group, known]) => {
      return { group, members: this.nodes.filter(node => known.has(node)) }
    })
  }

  /** Serves the nodes on a free port of this machine. Resolves to their addresses. */
  async serve(): Promise<readonly { readonly id: string; readonly url: string }[]> {
    const { fetch } = this.#app()
    const port = await new Promise<number>(resolve => {
      serve({ fetch, hostname: '127.0.0.1', port: 0 }, address => resolve(address.port))
    })
    return this.nodes.map(id => ({ id, url: `http://127.0.0.1:${port}/${id}` }))
  }

  #app(): Hono {
    const app = new Hono()
    const nodesAt = (url: string) => this.nodes.map(id => ({ id, url: `${new URL(url).origin}/${id}` }))
    app.get('/:node/admin/now', c => c.json(this.#now(c.req.param('node'), nodesAt(c.req.url))))
    app.get('/:node/admin/status', c => {
      const [block] = this.#of(c.req.param('node')).slice(-1)
      const nodes = nodesAt(c.req.url)
      return c.json({ cluster: this.#name, ready: true, pid: null, nodes, clocks: block?.about.clocks ?? {} })
    })
    app.get('/:node/admin/recording', c => sendRecording(c, this.#source(c.req.param('node'))))
    app.get('/:node/admin/requests', async c =>
      c.json(await findRequests(c, this.#source(c.req.param('node')))),
    )
    return app
  }

  #now(node: string, nodes: NodeStatusReport['nodes']): NodeStatusReport {
    const quiet = { ready: true, faultsAllowed: false, links: {}, second: {} }
    return { cluster: this.#name, node, nodes, groups: this.#groups, ...quiet }
  }

  /** Whatever file is asked for, the reader finds its records in all blocks. */
  #source(node: string) {
    const blocks = this.#of(node)
    return {
      recorder: { isOn: false },
      *read(_name: string, _fromMs: number, toMs: number, after?: object): Iterable<Uint8Array> {
        // There is nothing new.
        if (after !== undefined) return
        for (const { beganMs, source } of blocks) if (beganMs <= toMs) yield source
      },
    }
  }

  #of(node: string) {
    const isFirst = node === this.nodes[0]
    return this.#blocks.filter(block => block.node === node || (isFirst && block.node === ''))
  }
}

/** A node that was down at the end wrote its last line long before the others. */
const usualMs = 3_000

/** The last moment of which all nodes tell that ran until the end. */
function endOf(lines: readonly EventLogNote[]): number {
  const last = [...new Map(lines.map(({ node, atMs }) => [node, atMs])).values()]
  const newest = Math.max(...last)
  return Math.floor(Math.min(...last.filter(atMs => newest - atMs < usualMs)))
}

/** The nodes of each group, in the order of its creation. */
type Members = Map<string, Set<string>>

/** As each line names them. */
function membersIn(notes: readonly EventLogNote[]): Members {
  const members = new Map<string, Set<string>>()
  for (const { node, attributes } of notes) {
    const named =
      typeof attributes.group === 'string' ? [attributes.group] : Object.keys(attributes.groups ?? {})
    for (const group of named) join(members, group, node)
  }
  return members
}

function join(members: Map<string, Set<string>>, group: string, node: string): void {
  members.set(group, (members.get(group) ?? new Set()).add(node))
}

/** Notes tell only of members that led. What the others wrote to their disks tells of them, and of the end. */
function withoutLines(notes: readonly EventLogNote[], blocks: readonly BlockReader[]) {
  const members = membersIn(notes)
  let endMs = 0
  for (const block of blocks) {
    for (const entry of block.entries()) {
      endMs = Math.max(endMs, entry.atMs)
      if (entry.kind !== 'committed') continue
      for (const { actor } of entry.writers) if (!isAsker(actor)) join(members, groupOf(actor), entry.node)
    }
  }
  return { endMs: Math.ceil(endMs), members }
}
