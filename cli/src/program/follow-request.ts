/** Finds one request in the recordings, and makes its trace. */

import { Failure } from '@synod/cluster/process/failure.ts'
import { assemble, recordingOf, requestRecordsOf, rootsOf, type Trace } from '@synod/cluster/recording'
import type { FoundRequest } from '@synod/cluster/recording/find-requests.ts'
import { isPartOfCall } from '@synod/cluster/recording/origin.ts'
import type { Requested } from '@synod/runtime/host'
import { shownValue } from '@synod/runtime/protocol'
import type { Recorded, Span } from '../admin-client/recorded.ts'
import { timeOfDay } from './output.ts'

export interface Followed {
  readonly request: FoundRequest
  /** Its record. A request that is still running has none. */
  readonly root?: Requested
  readonly trace: Trace
  /** Other requests of the same name, the newest first. */
  readonly others: readonly FoundRequest[]
  /** How many others there are. */
  readonly more: number
  /** Nodes whose part is missing. */
  readonly missing: readonly string[]
}

/** The outcome of a request that has no answer yet. */
const running = 'running'

const maxOthers = 5
/** Work after the answer belongs to the story: participants learn the decision. */
const around = { beforeMs: 200, afterMs: 3_000 }
/** A story is copied within some seconds. Until then, only the detail is sure to have all of it. */
const retainedAfterMs = 10_000
/** Requests end after this time at the latest. */
const longestMs = 15_000

export interface FollowOptions {
  /** Looks in this time first, in Unix milliseconds: to look through all recordings takes a busy node seconds. */
  readonly near?: Pick<Span, 'fromMs' | 'toMs'>
  /** The most bytes to read from each node for what was not kept on purpose. */
  readonly maxDetailBytes?: number
}

export async function follow(
  recorded: Recorded,
  about: string,
  { near, maxDetailBytes = Number.POSITIVE_INFINITY }: FollowOptions = {},
): Promise<Followed> {
  const first = near === undefined ? undefined : await findAbout(recorded, about, near)
  // Whoever looks for an order wants its checkout, although the order was read since.
  const isFound = first?.requests.some(one => !isRead(one)) === true
  const { requests, found, sinceMs, missing } = isFound ? first : await findAbout(recorded, about)
  const request = longestCall(requests, about) ?? requests.find(one => !isRead(one)) ?? requests[0]
  if (request === undefined) {
    const found = await followTransaction(recorded, about, maxDetailBytes)
    if (found !== undefined) return found
    throw new Failure(unknown(about, sinceMs, missing))
  }
  const others = requests.filter(one => one !== request)
  const { root, trace, missing: silent } = await traceOf(recorded, request, maxDetailBytes)
  return {
    request,
    root,
    trace,
    missing: silent,
    others: others.slice(0, maxOthers),
    more: found - 1,
  }
}

/** The requests of a client's call have its trace ID, but only the call has the whole duration. */
function longestCall(requests: readonly FoundRequest[], traceId: string): FoundRequest | undefined {
  const calls = requests.filter(
    one => one.traceId === traceId && one.origin !== undefined && !isPartOfCall(one),
  )
  return calls.sort((one, other) => other.tookMs - one.tookMs)[0]
}

const always = { fromMs: 0, toMs: Number.POSITIVE_INFINITY }

function findAbout(recorded: Recorded, about: string, { fromMs, toMs } = always) {
  return recorded.find({ fromMs, toMs, about, order: 'newest', limit: 100 })
}

export function isRead({ route }: FoundRequest): boolean {
  return /^(GET|HEAD|read)\b/.test(route)
}

function unknown(about: string, sinceMs: number | undefined, missing: readonly string[]): string {
  const since =
    sinceMs === undefined
      ? ''
      : `; before ${timeOfDay(sinceMs).slice(0, 8)}, only slow and failed requests are retained`
  const silent = missing.length === 0 ? '' : `; ${missing.join(' and ')} did not respond`
  return `no recorded request matches ${JSON.stringify(about)}: specify a trace id, a transaction id, or a key in the request path${since}${silent}`
}

async function traceOf(recorded: Recorded, request: FoundRequest, maxDetailBytes: number) {
  const { node, atMs, tookMs, kept } = request
  const endedMs = atMs + tookMs
  const span = { node, fromMs: atMs - around.beforeMs, toMs: endedMs + around.afterMs }
  const isSettled = kept && Date.now() - endedMs > retainedAfterMs
  const settled = isSettled ? await traceIn(recorded, span, request, 0) : undefined
  if (settled?.isWhole === true) return settled
  const all = await traceIn(recorded, span, request, maxDetailBytes)
  if (all === undefined) throw new Failure(await gone(recorded, request))
  return all
}

/** Undefined if the request is not there. A busy node may have kept only some of it. */
async function traceIn(recorded: Recorded, span: Span, { spanId }: FoundRequest, maxDetailBytes: number) {
  const { blocks, missing } = await recorded.blocks(span, maxDetailBytes)
  const recording = recordingOf(blocks)
  const root = recording.requests.find(one => one.spanId === spanId)
  if (root === undefined) return undefined
  const trace = assemble(recording, root, shownValue)
  const isWhole = trace.choices.every(({ disks, members }) => disks.length === members)
  return { root, trace, missing, isWhole }
}

/** A request is listed when it has ended, and by its transaction only if it succeeded. */
async function followTransaction(
  recorded: Recorded,
  transaction: string,
  maxDetailBytes: number,
): Promise<Followed | undefined> {
  const [, node] = /^([^.:]+)\..+:\d+$/.exec(transaction) ?? []
  if (node === undefined) return undefined
  const toMs = recorded.endMs
  const { blocks, missing } = await recorded.blocks({ node, fromMs: toMs - longestMs, toMs }, maxDetailBytes)
  const recording = recordingOf(blocks)
  const [first] = recording.keyed.get(transaction) ?? []
  const firstMs = first === undefined ? 0 : recording.at(first)
  const root = rootsOf(recording).findLast(one => {
    const isEarlier = one.node === node && recording.at(one) <= firstMs
    return isEarlier && requestRecordsOf(recording, one).transactions.includes(transaction)
  })
  if (root === undefined) return undefined
  if (root.kind === 'request') {
    const atMs = recording.at(root)
    return follow(recorded, root.traceId, { near: { fromMs: atMs, toMs: atMs + longestMs }, maxDetailBytes })
  }
  const trace = assemble(recording, root, shownValue)
  const { traceId, name: route, startMs: atMs, endMs, spans } = trace
  const request = {
    traceId,
    spanId: spans[0]?.spanId ?? '',
    node: root.node,
    route,
    path: '',
    client: '',
    kept: false,
    status: 0,
    outcome: running,
    atMs,
    tookMs: endMs - atMs,
    transaction,
  }
  return { request, trace, others: [], more: 0, missing }
}

/** The list of requests lasts longer than their stories. */
async function gone(recorded: Recorded, { atMs }: FoundRequest): Promise<string> {
  const fromMs = Math.floor(atMs / 1_000) * 1_000
  const { found } = await recorded.find({ fromMs, toMs: fromMs + 999, order: 'newest', limit: 1 })
  const of =
    found === 1
      ? 'it was neither slow nor failed'
      : `it was one of ${found.toLocaleString('en')} requests in that second`
  return `the trace of this request was not retained: ${of}. Traces are retained for failed and slow requests, a sample of the others, and requests with the header traceparent: 00-<trace id>-<span id>-01`
}
