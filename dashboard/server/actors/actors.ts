/** Follows the actors of all nodes while somebody watches them: their counters, and a sample of their newest messages. */

import { answered, askAll } from '@synod/cli'
import type { ActorRow } from '@synod/cli/edge'
import type { Cluster } from '../cluster/cluster.ts'
import { RecordingReader } from '../cluster/recording-reader.ts'
import { SharedPoll } from '../cluster/shared-poll.ts'
import { createYielder } from '../traces/yield.ts'
import { type ActorWork, type Message, NodeWork } from './node-work.ts'

export interface ActorSeen extends Omit<ActorRow, 'id'> {
  readonly id: string
  readonly node: string
  readonly perSecond: number
  readonly longestWaitMs: number
  readonly p99Ms: number
  readonly last: readonly Message[]
}

interface Followed {
  readonly reader: RecordingReader
  /** Begins again with each process of the node. */
  work: NodeWork
  process: string
}
type Counted = Map<string, { readonly handled: number; readonly atMs: number }>

/** Whoever looks again sooner sees the same. */
const minMs = 1_500
/** A busy node fills a block of its recording within some hundred milliseconds. Only the last blocks are read. */
const sampledMs = 250

export class Actors {
  readonly #cluster: Cluster
  readonly #followed = new Map<string, Followed>()
  #handled: Counted = new Map()
  readonly #seen = new SharedPoll(minMs, () => this.#look())

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  look(): Promise<readonly ActorSeen[]> {
    return this.#seen.get()
  }

  async #look(): Promise<readonly ActorSeen[]> {
    const found = await this.#cluster.running()
    const [responses, work] = await Promise.all([
      askAll<readonly ActorRow[]>(found, '/actors'),
      Promise.all(found.nodes.map(async ({ id, url }) => [id, await this.#read(id, url)] as const)),
    ])
    const works = new Map(work)
    const before = this.#handled
    this.#handled = new Map()
    return answered(responses).flatMap(({ id: node, answer }) =>
      answer.map(summary =>
        this.#actor(node, summary, works.get(node)?.get(`${node}/${summary.id}`), before),
      ),
    )
  }

  #actor(node: string, summary: ActorRow, work: ActorWork | undefined, before: Counted): ActorSeen {
    const key = `${node}/${summary.id}`
    const now = { handled: summary.handled, atMs: performance.now() }
    this.#handled.set(key, now)
    const last = before.get(key)
    // A node that started again counts from 0.
    const isSame = last !== undefined && last.handled <= now.handled
    return {
      ...summary,
      node,
      perSecond: isSame ? ((now.handled - last.handled) * 1_000) / (now.atMs - last.atMs) : 0,
      ...timesOf(work),
    }
  }

  /** Empty if the node does not answer. */
  async #read(id: string, url: string): Promise<ReadonlyMap<string, ActorWork>> {
    const followed = this.#followed.get(id) ?? this.#follow(id, url)
    const breathe = createYielder()
    for (const block of (await followed.reader.read(Date.now() - sampledMs)) ?? []) {
      if (block.process !== followed.process) followed.work = new NodeWork()
      followed.process = block.process
      for (const entry of block.entries()) followed.work.add(entry)
      await breathe()
    }
    return followed.work.take()
  }

  #follow(id: string, url: string): Followed {
    const reader = new RecordingReader([`${url}/admin/recording?file=detail`], this.#cluster.nodeToken, true)
    const followed = { reader, work: new NodeWork(), process: '' }
    this.#followed.set(id, followed)
    return followed
  }
}

export function timesOf(work: ActorWork | undefined): Pick<ActorSeen, 'longestWaitMs' | 'p99Ms' | 'last'> {
  const { longestWaitMs = 0, tookMs = [], last = [] } = work ?? {}
  const sorted = tookMs.toSorted((one, other) => one - other)
  return { longestWaitMs, p99Ms: sorted[Math.floor(sorted.length * 0.99)] ?? 0, last }
}
