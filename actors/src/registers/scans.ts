/** Scans join the keys that a quorum of each replica set has (RG10). */
import { type Caller, respond } from '../sessions/caller.ts'
import type { ScanAnswer, SessionRequest } from '../sessions/messages.ts'
import type {
  CoordinatorContext,
  Part,
  ReplicaSetQueue,
  Round,
  RoundWork,
  ScanAsk,
} from './coordinator-state.ts'
import { isStrict } from './quorum.ts'
import { addAsk, openRound, troubleOf } from './rounds.ts'
import { type Entry, isNewer, stampOf } from './stamp.ts'

type Scanning = Extract<RoundWork, { kind: 'scan' }>
type Scan = Extract<SessionRequest, { type: 'scan' }>

export function beginScan(
  context: CoordinatorContext,
  asker: Caller,
  places: readonly ReplicaSetQueue[],
  request: Scan,
): void {
  const { state, nowMs } = context
  const { prefix, limit, after, deadlineMs } = request
  const statesAge = request.maxAgeMs !== undefined
  if (statesAge && !places.every(({ config }) => isStrict(config))) {
    const detail = `${request.keyspace} is an eventual keyspace, whose scans have no known age: omit maxAgeMs`
    respond(asker, { type: 'scanned', status: 'refused', detail }, context.out)
    return
  }
  const number = state.nextNumber++
  const parts = new Map(
    places.map(({ config }): [string, Part] => [config.set, { entries: [], to: after, isDone: false }]),
  )
  const ask: ScanAsk = {
    kind: 'scan',
    number,
    asker,
    deadlineAt: nowMs + deadlineMs,
    limit,
    statesAge,
    parts,
  }
  addAsk(context, ask)
  for (const place of places) openRound(context, place, { kind: 'scan', ask: number, prefix, after, limit })
}

export function onRangeFound(context: CoordinatorContext, { place, answers }: Round, work: Scanning): void {
  const { state, out } = context
  const ask = state.asks.get(work.ask)
  const part = ask?.kind === 'scan' ? ask.parts.get(place.config.set) : undefined
  if (ask?.kind !== 'scan' || part === undefined) return
  const ranges = [...answers.values()].filter(found => found.type === 'foundRange')
  const to = ranges.flatMap(range => range.to ?? []).sort()[0]
  part.entries.push(
    ...live(ranges.flatMap(({ entries }) => entries).filter(([key]) => to === undefined || key <= to)),
  )
  part.to = to
  part.isDone = to === undefined
  if (!part.isDone && part.entries.length < ask.limit) {
    openRound(context, place, { ...work, after: to })
    return
  }
  if (![...ask.parts.values()].every(({ isDone, entries }) => isDone || entries.length >= ask.limit)) return
  state.asks.delete(ask.number)
  respond(ask.asker, joined(ask), out)
}

/** The newest entry of each key, without deleted ones. */
function live(entries: readonly Entry[]): Entry[] {
  const newest = new Map<string, Entry>()
  for (const entry of entries) {
    const before = newest.get(entry[0])
    if (before === undefined || isNewer(stampOf(entry), stampOf(before))) newest.set(entry[0], entry)
  }
  return [...newest.values()].filter(([, value]) => value !== null)
}

/** In key order, up to the point that every set has reached. */
function joined({ parts, limit, statesAge }: ScanAsk): ScanAnswer {
  const ends = [...parts.values()]
    .flatMap(({ isDone, to }) => (isDone || to === undefined ? [] : [to]))
    .sort()
  const [end] = ends
  const all = [...parts.values()].flatMap(({ entries }) => entries)
  const reached = all
    .filter(([key]) => end === undefined || key <= end)
    .sort(([one], [other]) => (one < other ? -1 : 1))
  const entries = reached.slice(0, limit).map(([key, value, version]) => ({ key, value, version }))
  return {
    type: 'scanned',
    status: 'ok',
    entries,
    more: end !== undefined || all.length > entries.length,
    ...(statesAge && { ageMs: 0, local: false }),
  }
}

export function onScanDeadline({ state, out }: CoordinatorContext, ask: ScanAsk): void {
  const detail = troubleOf(state, ask.number)
  state.asks.delete(ask.number)
  const result: ScanAnswer = { type: 'scanned', status: 'unavailable', detail }
  respond(ask.asker, result, out)
}
