/** Compares request traces with the simulator's own event log, which is independent of the flight recorder. */
import { messages } from '@synod/actors'
import { assemble, Recording, type Span, spansOf } from '@synod/cluster/recording'
import { readBlocks } from '@synod/runtime/host'
import { Recording as Recorder, type TraceLine } from '@synod/runtime/simulation'
import { described } from '../../cluster/src/recording/described.ts'
import { runSeed } from '../simulation/runner/one-seed.ts'

const epochMs = Date.UTC(2026, 0, 1)
const precisionMs = 0.02

class Truth {
  readonly #lines: Map<string, TraceLine[]>
  readonly #byMs: Map<number, TraceLine[]>

  constructor(lines: readonly TraceLine[]) {
    this.#byMs = Map.groupBy(lines, ({ at }) => Math.floor(at))
    this.#lines = Map.groupBy(lines, ({ node, kind }) => `${node} ${kind}`)
  }

  within(node: unknown, kinds: readonly string[], fromMs: number, toMs: number): TraceLine[] {
    return kinds.flatMap(kind =>
      (this.#lines.get(`${node} ${kind}`) ?? []).filter(
        ({ at }) => at + epochMs >= fromMs && at + epochMs <= toMs,
      ),
    )
  }

  at(node: unknown, kinds: readonly string[], atMs: number): TraceLine[] {
    const at = atMs - epochMs
    return [Math.round(at) - 1, Math.round(at)]
      .flatMap(ms => this.#byMs.get(ms) ?? [])
      .filter(
        line => line.node === node && kinds.includes(line.kind) && Math.abs(line.at - at) <= precisionMs,
      )
  }

  wasDown({ node, startMs, endMs }: Span): boolean {
    const boots = this.within(node, ['boot'], 0, startMs + precisionMs)
    const crash = this.within(node, ['crash'], 0, endMs - precisionMs)[boots.length - 1]
    return crash !== undefined || boots.length === 0
  }
}

const typeOf = ({ message }: TraceLine) => (message as { type?: string } | undefined)?.type

function* falseTimes(truth: Truth, span: Span, missing: string | undefined) {
  const { node, kind, startMs, endMs, attributes } = span
  const unknown = String(attributes['synod.unknown'] ?? '')
  const response = attributes['synod.answer']
  if (!unknown.includes('start') && truth.wasDown(span)) yield 'runs on a node that is down'
  if (node === missing && unknown !== 'start,end') yield 'has times that nobody recorded'
  if (kind === 'internal') return
  // The simulator does not log a send to a disconnected peer.
  const mayBeUnsent = span.error === 'unreachable' || 'synod.attempts' in attributes
  const starts = truth.at(node, ['send', 'lose', 'event'], startMs)
  if (!unknown.includes('start') && !mayBeUnsent && starts.length === 0) yield 'starts without an event'
  if (unknown.includes('end') || response === undefined) return
  const ends = truth.at(node, ['send', 'lose', 'deliver', 'event'], endMs)
  if (!ends.some(line => ['deliver', 'event'].includes(line.kind) || typeOf(line) === response))
    yield 'ends without its response'
}

function* falseCauses(truth: Truth, { name, node, startMs, endMs, attributes, events, error }: Span) {
  if ((error !== undefined) !== 'error.type' in attributes) yield 'has an error without a type'
  for (const event of events) {
    const kinds = { 'node exited': ['crash'], 'leader elected': ['event'] }[event.name]
    if (kinds && truth.at(event.attributes?.['synod.node'], kinds, event.atMs).length === 0)
      yield `invents ${event.name}`
  }
  const [, exited] = /^(\w+) exited/.exec(String(attributes['synod.reason'])) ?? []
  if (exited && truth.within(exited, ['crash'], 0, endMs).length === 0) yield 'blames a node that runs'
  if (
    exited &&
    name === 'wait for a leader' &&
    truth.within(exited, ['crash'], 0, startMs + precisionMs).length === 0
  )
    yield 'starts before the leader exits'
  const [, unreachable = ''] = /could not reach (.*), \d/.exec(String(attributes['synod.cause'])) ?? []
  for (const peer of unreachable.match(/n\d+/g) ?? []) {
    const handled = truth.within(node, ['event'], 0, endMs + precisionMs)
    const timeout = handled.findLastIndex(
      line => line.event === 'timer' && line.actor === `${node}/session/main`,
    )
    const hints = handled.slice(0, timeout)
    if (hints.findLast(line => line.event === 'peer' && line.peer === peer)?.reachable !== false)
      yield 'blames a reachable node'
  }
}

function* falseShape(span: Span, spans: readonly Span[]) {
  const parent = spans.find(({ traceId, spanId }) => traceId === span.traceId && spanId === span.parentId)
  if (parent === undefined || span.startMs < parent.startMs || span.endMs > parent.endMs)
    yield 'is outside its parent'
  if (
    span.links.some(
      link => !spans.some(({ traceId, spanId }) => traceId === link.traceId && spanId === link.spanId),
    )
  )
    yield 'has a broken link'
  if (/ n?\d+$|again/.test(span.name)) yield 'has a variable name'
}

function* falsehoodsIn(truth: Truth, spans: readonly Span[], missing: string | undefined) {
  for (const span of spans) {
    const found = [...falseCauses(truth, span)]
    if (span.parentId !== undefined)
      found.push(...falseTimes(truth, span, missing), ...falseShape(span, spans))
    for (const text of found)
      yield `${span.name} ${text}: ${span.node}, ${span.startMs - epochMs} to ${span.endMs - epochMs}, without ${missing}`
  }
}

/** Checks every request of a run: with all recordings, and without those of one node. */
export async function checkTraces(suite: string, seed: number) {
  const recorder = new Recorder(messages, { describe: described })
  const lines: TraceLine[] = []
  const { error } = await runSeed({ suite, seed }, { recording: recorder, trace: line => lines.push(line) })
  if (error !== undefined) throw new Error(error.message)
  const blocks = [...readBlocks(Buffer.concat(recorder.blocks()))]
  const clocks = Object.fromEntries(blocks.map(({ node }) => [node, { offsetMs: 0 }]))
  const entries = blocks.flatMap(block => [...block.entries()])
  const truth = new Truth(lines)
  const missing = lines.find(({ kind }) => kind === 'crash')?.node ?? 'n1'
  const whole = new Recording(entries, { '': clocks })
  const partial = new Recording(
    entries.filter(({ node }) => node !== missing),
    { '': clocks },
  )
  const traces = whole.requests.map(root => spansOf(whole, root).spans)
  const falsehoods = traces.flatMap(spans => [...falsehoodsIn(truth, spans, undefined)])
  for (const root of partial.requests) {
    falsehoods.push(...falsehoodsIn(truth, spansOf(partial, root).spans, missing))
    const [claimedMs = Number.POSITIVE_INFINITY, trueMs = 0] = [partial, whole].map(
      one => assemble(one, root).committedMs,
    )
    if (claimedMs < trueMs - precisionMs)
      falsehoods.push(`commits too early: ${claimedMs - epochMs}, not ${trueMs - epochMs}`)
  }
  return { traces, falsehoods }
}
