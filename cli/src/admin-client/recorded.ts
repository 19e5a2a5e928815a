/** Where `trace` and `traces` read: the recordings of a running cluster, or a saved file. */

import type { NodeRequests } from '@synod/cluster/node/admin/recorded-requests.ts'
import {
  type FoundRequests,
  joinFound,
  RequestFinder,
  type RequestQuery,
} from '@synod/cluster/recording/find-requests.ts'
import type { Block } from '@synod/runtime/recording'
import { answered, askAll, type NodeAnswer } from './ask-nodes.ts'
import { fetchLauncherEventLog, fetchRecordings, type RecordingsRequest } from './fetch-recordings.ts'
import { type FoundCluster, findCluster, type WhereOptions } from './find-cluster.ts'

export interface Found extends FoundRequests {
  /** Ordinary requests that ended before are no longer listed. */
  readonly sinceMs?: number
  /** Nodes that are not part of the answer, each with the reason. */
  readonly missing: readonly string[]
}

/** Part of the time, by the clock of a node. */
export interface Span {
  readonly node: string
  readonly fromMs: number
  readonly toMs: number
}

export interface Recorded {
  /** The end of the recording, in Unix milliseconds. */
  readonly endMs: number
  find(query: RequestQuery): Promise<Found>
  /**
   * What is left of a time. `maxDetailBytes`: also what was not kept on purpose, of nodes that have no more bytes of it than
   * this.
   */
  blocks(
    span: Span,
    maxDetailBytes: number,
  ): Promise<{ blocks: readonly Block[]; missing: readonly string[] }>
}

export interface RecordedOptions extends WhereOptions {
  readonly file?: string
}

export async function openRecorded(options: RecordedOptions): Promise<Recorded> {
  if (options.file === undefined) return new RecordedCluster(await findCluster(options))
  const { RecordedFile } = await import('./recorded-file.ts')
  return new RecordedFile(options.file)
}

interface NodeStatus {
  /** How far the clocks of the other nodes are ahead. */
  readonly clocks: Readonly<Record<string, { readonly offsetMs: number } | null>>
  /** Of the caller. */
  readonly role?: string
}

export class RecordedCluster implements Recorded {
  readonly #found: FoundCluster

  constructor(found: FoundCluster) {
    this.#found = found
  }

  get endMs(): number {
    return Date.now()
  }

  async find(query: RequestQuery): Promise<Found> {
    const responses = await askAll<NodeRequests>(this.#found, `/requests?${parametersOf(query)}`)
    const silent = responses.filter(one => 'problem' in one)
    const others = await this.#findInFiles(silent, query)
    const answers = answered(responses).map(({ answer }) => answer)
    const since = answers.flatMap(({ sinceMs }) => sinceMs ?? [])
    return {
      ...joinFound([...answers, others], query),
      ...(since.length > 0 && { sinceMs: Math.min(...since) }),
      missing: others.missing,
    }
  }

  async blocks({ node, fromMs, toMs }: Span, maxDetailBytes: number) {
    const statuses = answered(await askAll<NodeStatus>(this.#found, '/status'))
    // Without a response, the clocks count as equal.
    const clocks = statuses.find(({ id }) => id === node)?.answer.clocks ?? {}
    // The nodes would reject the request, and log it.
    const isViewer = statuses.some(({ answer }) => answer.role === 'viewer')
    const asked = (file: RecordingsRequest['file'], maxBytes?: number) => (id: string) => {
      const offsetMs = clocks[id]?.offsetMs ?? 0
      const span = { fromMs: fromMs + offsetMs, toMs: toMs + offsetMs }
      return { file, ...span, ...(maxBytes !== undefined && { maxBytes }) }
    }
    const launcher = fetchLauncherEventLog(this.#found, fromMs, toMs)
    const parts = await Promise.all([
      fetchRecordings(this.#found, asked('kept')),
      isViewer ? [] : fetchRecordings(this.#found, asked('values')),
      maxDetailBytes > 0 ? fetchRecordings(this.#found, asked('detail', maxDetailBytes)) : [],
    ])
    const { readBlocks } = await import('@synod/runtime/recording')
    const all = parts.flat()
    // The launcher knows why a node ended.
    const read = [...all, { bytes: await launcher }]
    return {
      blocks: read.flatMap(({ bytes }) => (bytes === undefined ? [] : [...readBlocks(bytes)])),
      missing: [...new Set(all.flatMap(({ id, bytes }) => (bytes === undefined ? [id] : [])))],
    }
  }

  /** Nodes that are down still have their files, which a launcher can read. */
  async #findInFiles(silent: readonly NodeAnswer<unknown>[], query: RequestQuery) {
    const finder = new RequestFinder(query)
    const missing: string[] = []
    const nodes = silent.map(({ id, url }) => ({ id, url }))
    const { readBlocks } = await import('@synod/runtime/recording')
    for (const file of nodes.length === 0 ? [] : (['kept', 'requests'] as const)) {
      const span = { file, fromMs: query.fromMs, ...(Number.isFinite(query.toMs) && { toMs: query.toMs }) }
      for (const { id, bytes } of await fetchRecordings({ ...this.#found, nodes }, () => span)) {
        if (bytes === undefined) missing.push(id)
        else
          for (const block of readBlocks(bytes)) for (const request of block.requests()) finder.see(request)
      }
    }
    return { ...finder.result(), missing: [...new Set(missing)] }
  }
}

function parametersOf({
  fromMs,
  toMs,
  about,
  function: name,
  slowerThanMs,
  failed,
  order,
  limit,
}: RequestQuery) {
  return new URLSearchParams({
    order,
    limit: String(limit),
    ...(fromMs > 0 && { from: String(fromMs) }),
    ...(Number.isFinite(toMs) && { to: String(toMs) }),
    ...(about !== undefined && { about }),
    ...(name !== undefined && { function: name }),
    ...(slowerThanMs !== undefined && { slowerThanMs: String(slowerThanMs) }),
    ...(failed === true && { failed: 'true' }),
  })
}
