/** The collector of a process: from the nodes to the store, and to another store of traces if there is one. */

import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type DashboardSettings, dashboardFiles, logToStderr, type Requested } from '@synod/cluster/edge'
import type { NodeToken } from '../cluster/node-token.ts'
import type { TraceStore } from '../traces/index.ts'
import { exportBatch } from './backend.ts'
import { Collector, type CollectorOptions } from './collector.ts'
import { isOwn } from './endpoint.ts'
import { type ReportProblem, SpanExport } from './export.ts'
import { exportFilter } from './sampling.ts'
import { SdkSpans } from './sdk-spans.ts'
import { configureBackend } from './variables.ts'

export type { Collector, SpanExport }

export interface CollectingOptions {
  readonly nodes: CollectorOptions['nodes']
  readonly adminToken: NodeToken
  readonly url: string
  /** A folder. It remembers how far the nodes have been read. */
  readonly data: string
  readonly version: string
  readonly store: Pick<TraceStore, 'add' | 'trace'>
  readonly settings: Pick<DashboardSettings, 'otlp' | 'listen' | 'otlpPort' | 'launcher'>
  readonly reportProblem: ReportProblem
}

/** After a longer outage, the collector begins here. */
const mostPastMs = 3_600_000
/** Without a note, the cluster has just been created. */
const usualPastMs = 30_000
/** The note is written this often. What is read again by the next process is already stored. */
const noteEveryMs = 5_000

export function collect(options: CollectingOptions): {
  collector: Collector
  exported: SpanExport | undefined
} {
  const { nodes, adminToken, url, data, version, store } = options
  const sdk = new SdkSpans(version)
  const exported = startExport(options, sdk)
  const isExported = exportFilter(process.env, logToStderr)
  const note = new ProgressNote(join(data, dashboardFiles.collectorProgress))
  const collector = new Collector({
    async nodes() {
      const members = await nodes()
      sdk.setNodes(members)
      return members
    },
    adminToken,
    url,
    launcher: options.settings.launcher,
    fromMs: note.fromMs,
    isStored: request => isStored(store, request),
    take(traces) {
      store.add(sdk.toOtlp(traces.flatMap(({ spans }) => spans)))
      exported?.add(
        traces.filter(({ request, spans }) => isExported(request, spans[0])).map(({ spans }) => spans),
      )
    },
    done: untilMs => note.write(untilMs),
  })
  void collector.run()
  return { collector, exported }
}

/** Returns undefined if the export is disabled. */
function startExport(
  { settings: { otlp, listen, otlpPort }, version, reportProblem }: CollectingOptions,
  sdk: SdkSpans,
): SpanExport | undefined {
  try {
    const backend = configureBackend(otlp, version, logToStderr)
    if (backend === undefined || isOwn(backend.url, [listen.port, otlpPort])) return undefined
    return new SpanExport(backend.url, spans => exportBatch(backend, sdk.convert(spans)), reportProblem)
  } catch (error) {
    reportProblem((error as Error).message)
    return undefined
  }
}

function isStored(store: Pick<TraceStore, 'trace'>, { traceId, spanId }: Requested): boolean {
  const parts = store.trace(traceId)?.resourceSpans ?? []
  return parts.some(part => part.scopeSpans.some(({ spans }) => spans.some(span => span.spanId === spanId)))
}

class ProgressNote {
  readonly fromMs: number
  readonly #file: string
  #writtenMs = 0

  constructor(file: string) {
    this.#file = file
    this.fromMs = Math.max(this.#read() ?? Date.now() - usualPastMs, Date.now() - mostPastMs)
  }

  write(untilMs: number): void {
    if (untilMs - this.#writtenMs < noteEveryMs) return
    this.#writtenMs = untilMs
    try {
      writeFileSync(this.#file, JSON.stringify({ untilMs }), { mode: 0o600 })
    } catch {
      // Without space, the next process looks at more traces than it needs to, and finds them in the store.
    }
  }

  #read(): number | undefined {
    try {
      const { untilMs } = JSON.parse(readFileSync(this.#file, 'utf8')) as { untilMs?: unknown }
      return typeof untilMs === 'number' ? untilMs : undefined
    } catch {
      // There is no earlier process, or its note is damaged.
      return undefined
    }
  }
}
