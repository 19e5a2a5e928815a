/** One trace as a waterfall: from the recordings of the nodes, or from the store when they no longer have it. */
import { Failure, follow, linesOf, outcomeOf, recordedName, type TraceLine, titleOf } from '@synod/cli'
import { z } from 'zod'
import { around, recordedBy } from '../cluster/recorded.ts'
import type { ExportFilter } from '../collector/sampling.ts'
import { type Sources, Unreadable, view } from '../views/view.ts'
import { spansOf } from './stored-trace.ts'

export type { TraceLine } from '@synod/cli'

export interface TraceView {
  readonly trace: string
  /** `POST /orders/checkout/512` */
  readonly title: string
  /** Where the time went, in a sentence. */
  readonly explanation: string
  readonly startMs: number
  readonly endMs: number
  readonly lines: readonly TraceLine[]
  /** Lines that are not listed. */
  readonly more: number
  /** The recordings tell what the caller waited for; the store does not. */
  readonly isStored: boolean
  /** Nodes whose part is missing. */
  readonly missing: readonly string[]
  /** The same trace in Jaeger, if the dashboard knows one, and has sent it. */
  readonly jaeger?: string
  /** Nothing will be added. */
  readonly isComplete: boolean
}

const maxLines = 200
/** Of each node, for requests that were not kept on purpose. */
const maxDetailBytes = 4 << 20
/** By then, all nodes have kept their parts, and the store has the trace if it will. */
const completeAfterMs = 20_000

export const trace = view({
  query: z.strictObject({
    id: z.string().min(1).max(1_000),
    /** About when it was, if that is known: looking through everything takes busy nodes seconds. */
    near: z.coerce.number().optional(),
  }),
  everyMs: 4_000,
  isFinal: ({ isComplete }: TraceView) => isComplete,
  read: ({ id, near }, sources) => recordedTrace(id, near, sources),
})

/** With an exporter, Jaeger has the requests that the sampler selects. Otherwise it can only read the built-in store. */
export function jaegerLink(
  trace: string,
  { jaeger, store, collecting }: Pick<Sources, 'jaeger' | 'store' | 'collecting'>,
  request?: Parameters<ExportFilter>[0],
): Pick<TraceView, 'jaeger'> {
  if (jaeger === undefined) return {}
  const isThere = (request && collecting?.()?.isExported?.(request)) ?? store?.trace(trace) !== undefined
  return isThere ? { jaeger: `${jaeger.replace(/\/$/, '')}/trace/${trace}` } : {}
}

async function recordedTrace(id: string, near: number | undefined, sources: Sources): Promise<TraceView> {
  try {
    const followed = await follow(await recordedBy(sources.cluster), recordedName(id), {
      maxDetailBytes,
      near: around(sources.cluster, near),
    })
    const { request, root, trace, missing } = followed
    const { traceId, explanation, startMs, endMs, spans } = trace
    return {
      trace: traceId,
      title: `${titleOf(request)}${request.outcome === 'ok' ? '' : `: ${outcomeOf(request)}`}`,
      explanation,
      startMs,
      endMs,
      missing,
      isStored: false,
      ...shown(linesOf(spans)),
      ...jaegerLink(traceId, sources, root),
      isComplete: Date.now() - endMs > completeAfterMs,
    }
  } catch (error) {
    if (!(error instanceof Failure)) throw error
    const stored = storedTrace(id, sources)
    if (stored === undefined) throw new Unreadable(404, error.message)
    return { ...stored, ...jaegerLink(id, sources) }
  }
}

function storedTrace(id: string, { store }: Sources): TraceView | undefined {
  const spans = spansOf(store?.trace(id)?.resourceSpans ?? [])
  const [root] = spans
  if (root === undefined) return undefined
  const endMs = Math.max(...spans.map(span => span.endMs))
  return {
    trace: id,
    title: root.name,
    startMs: root.startMs,
    endMs,
    missing: [],
    isStored: true,
    explanation: String(root.attributes['synod.explanation'] ?? ''),
    ...shown(linesOf(spans)),
    isComplete: true,
  }
}

function shown(lines: readonly TraceLine[]): Pick<TraceView, 'lines' | 'more'> {
  return { lines: lines.slice(0, maxLines), more: Math.max(0, lines.length - maxLines) }
}
