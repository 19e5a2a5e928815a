/** The process, resource history and log of a node. Its replicas and links are part of the overview. */
import type { ResourceUsage } from '@synod/cli/edge'
import type { NodeView } from '@synod/cli/overview'
import { z } from 'zod'
import { type Sources, Unreadable, view } from '../views/view.ts'
import { maxSamples, type Sample, sampleMs } from './history.ts'
import type { NodeLog } from './monitor.ts'

export interface NodeProcess extends Partial<ResourceUsage> {
  /** If false, the other values are the last recorded ones. */
  readonly isResponding: boolean
  readonly lastSeenMs?: number
  readonly pid?: number
  readonly uptimeMs?: number
  readonly heap?: { readonly usedBytes: number; readonly limitBytes: number }
  readonly activities?: readonly Activity[]
}

interface Activity {
  readonly name: string
  readonly owner: string
  readonly detail: string
  readonly paused: object | null
}

export interface NodeHistory {
  readonly fromMs: number
  readonly toMs: number
  readonly stepMs: number
  /** By time. */
  readonly samples: Readonly<Record<string, Sample>>
}

/** From `GET /admin/status`. */
interface Status {
  readonly pid: number
  readonly uptimeMs: number
  readonly memoryBytes: number
  readonly release: string
  readonly fullness?: {
    readonly heap: NonNullable<NodeProcess['heap']>
    readonly disk: { readonly freeBytes: number }
    readonly activities?: readonly Activity[]
  }
}

const maxSteps = 360

export const nodes = view({
  query: z.strictObject({}),
  everyMs: 2_000,
  async read(_, sources): Promise<Readonly<Record<string, NodeProcess>>> {
    const members = Object.entries((await sources.cluster.overview()).nodes)
    await sources.eventLogs.poll(members.map(([id, { url }]) => ({ id, url })))
    return Object.fromEntries(
      await Promise.all(members.map(async ([id, { url }]) => [id, await readProcess(sources, id, url)])),
    )
  },
})

export const nodeHistory = view({
  query: z.strictObject({
    node: z.string(),
    /** The end of the range. Default: now. */
    at: z.coerce.number().nonnegative().optional(),
    lastMs: z.coerce
      .number()
      .min(sampleMs)
      .max(maxSamples * sampleMs)
      .default(900_000),
  }),
  everyMs: 2_000,
  async read({ node, at, lastMs }, sources): Promise<NodeHistory> {
    const { cluster, eventLogs } = sources
    await eventLogs.poll([{ id: node, url: (await member(sources, node)).url }])
    const toMs = at ?? cluster.nowMs
    const fromMs = toMs - lastMs
    const stepMs = Math.ceil(lastMs / maxSteps / sampleMs) * sampleMs
    const samples = eventLogs.resources.between(node, fromMs, toMs, stepMs)
    if (samples.length === 0 && !eventLogs.isLoaded)
      throw new Unreadable(503, 'The recordings are still loading.')
    return { fromMs, toMs, stepMs, samples: Object.fromEntries(samples.map(sample => [sample.atMs, sample])) }
  },
})

export const nodeLog = view({
  query: z.strictObject({ node: z.string() }),
  everyMs: 2_000,
  async read({ node }, sources): Promise<NodeLog> {
    return sources.monitor.log(node, (await member(sources, node)).url)
  },
})

async function member({ cluster }: Sources, id: string): Promise<NodeView> {
  const { nodes } = await cluster.overview()
  const node = Object.hasOwn(nodes, id) ? nodes[id] : undefined
  if (node === undefined)
    throw new Unreadable(404, `unknown node ${id}; members: ${Object.keys(nodes).join(', ')}`)
  return node
}

async function readProcess(
  { cluster, eventLogs: { resources } }: Sources,
  id: string,
  url: string,
): Promise<NodeProcess> {
  const response = cluster.saved === undefined ? await cluster.ask<Status>(url, '/status') : undefined
  const recorded = resources.usage(id)
  if (response === undefined || 'problem' in response) {
    const lastSeenMs = resources.lastSeenMs(id)
    return { ...recorded, isResponding: false, ...(lastSeenMs !== undefined && { lastSeenMs }) }
  }
  const { pid, uptimeMs, memoryBytes, release, fullness } = response.answer
  return {
    ...recorded,
    isResponding: true,
    pid,
    uptimeMs,
    rssBytes: memoryBytes,
    ...(release !== undefined && { release }),
    ...(fullness && { heap: fullness.heap, freeBytes: fullness.disk.freeBytes }),
    ...(fullness?.activities && { activities: fullness.activities }),
  }
}
