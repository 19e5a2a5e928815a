/** The collector of a process: from the nodes to the store, and to another store of traces if there is one. */

import { join } from 'node:path'
import { type DashboardSettings, dashboardFiles, logToStderr, type Requested } from '@synod/cli/edge'
import type { NodeToken } from '../cluster/node-token.ts'
import type { TraceStore } from '../traces/store.ts'
import { exportBatch } from './backend.ts'
import { Collector, type CollectorOptions } from './collector.ts'
import { isOwn } from './endpoint.ts'
import { type ReportProblem, SpanExport } from './export.ts'
import { ProgressFile } from './progress-file.ts'
import { type ExportFilter, exportFilter } from './sampling.ts'
import { SdkSpans } from './sdk-spans.ts'
import { configureBackend } from './variables.ts'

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

export interface Collecting {
  readonly collector: Collector
  readonly exported: SpanExport | undefined
  /** The sampler. Undefined without an exporter. */
  readonly isExported: ExportFilter | undefined
  /** Collects and exports the requests that have ended by now. The caller limits the wait. */
  stop(): Promise<void>
}

export function collect(options: CollectingOptions): Collecting {
  const { nodes, adminToken, url, data, version, store } = options
  const sdk = new SdkSpans(version)
  const exported = startExport(options, sdk)
  const isExported = exported && exportFilter(process.env, logToStderr)
  const progress = new ProgressFile(join(data, dashboardFiles.collectorProgress))
  const collector = new Collector({
    async nodes() {
      const members = await nodes()
      sdk.setNodes(members)
      return members
    },
    adminToken,
    url,
    launcher: options.settings.launcher,
    resume: progress.resume,
    isExported: isExported ?? (() => false),
    isStored: request => isStored(store, request),
    store: traces => store.add(sdk.toOtlp(traces.flat())),
    export: traces => exported?.add(traces),
    done(positions) {
      const untilMs = Date.now()
      // The queue is in memory, so a new process must read the requests in it again.
      if (exported === undefined) progress.write(positions, untilMs)
      else exported.afterQueued(() => progress.write(positions, untilMs))
    },
  })
  collector.start()
  return { collector, exported, isExported, stop: () => collector.stop().then(() => exported?.whenIdle()) }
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
