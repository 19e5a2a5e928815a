/** Stores and spans for the tests of this folder. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { KeyValue, OtlpSpan, ResourceSpans } from './otlp/otlp.ts'
import { TraceStore, type TraceStoreOptions } from './store.ts'

const undo: (() => void)[] = []

/** Runs after the test. The last one runs first. */
export function later(work: () => void): void {
  undo.push(work)
}

/** For `afterEach`. */
export function cleanUp(): void {
  for (const each of undo.splice(0).reverse()) each()
}

export function newFile(): string {
  const folder = mkdtempSync(join(tmpdir(), 'synod-traces-'))
  later(() => rmSync(folder, { recursive: true }))
  return join(folder, 'traces.db')
}

export function newStore(options: Partial<TraceStoreOptions> = {}): TraceStore {
  const store = new TraceStore({ file: newFile(), maxBytes: 64 << 20, maxAgeMs: 3_600_000, ...options })
  later(() => store.close())
  return store
}

/** Microseconds since 1970 of the first span. */
export const begin_us = 1_795_225_553_339_000

export const traceId = (number: number) => number.toString(16).padStart(32, '0')
export const spanId = (number: number) => number.toString(16).padStart(16, '0')

export function attributes(values: Readonly<Record<string, string>>): KeyValue[] {
  return Object.entries(values).map(([key, stringValue]) => ({ key, value: { stringValue } }))
}

export interface SpanOptions extends Partial<Omit<OtlpSpan, 'traceId' | 'spanId'>> {
  readonly parent?: number
  /** After the first span, in microseconds. */
  readonly at?: number
  readonly took?: number
}

export function span(trace: number, id: number, options: SpanOptions = {}): OtlpSpan {
  const { parent, at = 0, took = 1_000, ...fields } = options
  return {
    traceId: traceId(trace),
    spanId: spanId(id),
    ...(parent !== undefined && { parentSpanId: spanId(parent) }),
    name: 'work',
    kind: 1,
    startTimeUnixNano: `${begin_us + at}000`,
    endTimeUnixNano: `${begin_us + at + took}000`,
    ...fields,
  }
}

/** The spans of one service, as a process sends them. */
export function from(service: string, ...spans: OtlpSpan[]): ResourceSpans {
  return {
    resource: { attributes: attributes({ 'service.name': service }) },
    scopeSpans: [{ scope: { name: 'test' }, spans }],
  }
}
