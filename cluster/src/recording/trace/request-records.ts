/**
 * Selects the records of one request. Its calls and transactions are found through its sessions and services,
 * which serve one caller at a time. All other records name one of these, or a slot that holds one. Following causes
 * alone would lead to other requests in the same batch.
 */
import type { Handled, Replied, Requested } from '@synod/runtime/host'
import type { batchSteps as recordedSteps } from '@synod/runtime/protocol'
import { groupOf, isAccept, isQuorumReplica, isRequester, keysOf, transactionKey } from '../names.ts'
import { isPartOfCall, originOf, reportingClient } from '../origin.ts'
import type { Keyed, Life, Recording } from '../recording.ts'
import { recoveredSlots } from '../recovered-slots.ts'

/** A copy, because the dashboard's pages load this file, and the runtime needs Node.js. */
const batchSteps: typeof recordedSteps = { queued: 'queued', called: 'called' }

/** An external request. It is recorded when it ends; until then, its first event represents it. */
export type Root = Requested | Handled

/** A slot of a group's log that holds a transaction of the request. */
export interface Slot {
  readonly group: string
  readonly slot: number
  readonly transaction: string
  /** The transaction's state after this slot: `prepared`, `committed`. */
  readonly step: string
  /** The event in which the leader's replica applied it. */
  readonly applied: Handled
  /** The consensus events for the slot, sorted by time. */
  readonly steps: readonly Handled[]
  /** A new leader found it in the log. */
  readonly isRecovered: boolean
}

export interface RequestRecords {
  readonly root: Root
  readonly transactions: readonly string[]
  readonly beganMs: number
  readonly endedMs: number
  /** False while the request runs, or if its end is not recorded. */
  readonly isAnswered: boolean
  /** Sorted by time. */
  readonly events: readonly Handled[]
  /** All entries that name a call or transaction of the request. */
  readonly entries: readonly Keyed[]
  readonly slots: readonly Slot[]
  /** The number of entries omitted because of `maxEntries`. */
  readonly left: number
}

const maxEntries = 20_000

/** How much later than the call's end the report of a client is assumed to arrive, at most. */
const maxReportDelayMs = 1_000

/** Whether it is a whole call of an application, whose code runs between its requests. */
export function isCall(root: Root): boolean {
  return root.kind === 'request' && !!root.label && !isPartOfCall({ ...root, origin: originOf(root.label) })
}

/** `isExported`: omits the work that is recorded under other requests, because a backend gets it with those (OT3). */
export function requestRecordsOf(recording: Recording, root: Root, isExported = false): RequestRecords {
  const parts = root.kind === 'request' && isCall(root) && !isExported ? partsOf(recording, root) : []
  const { keys, entries, left } = follow(recording, root, parts)
  const own = new Set<Handled>(root.kind === 'handled' ? [root] : [])
  for (const entry of entries) if (entry.kind === 'handled') own.add(entry)
  const found: Slot[] = []
  for (const key of keys) {
    for (const one of recording.shared.get(key) ?? []) {
      const event = recording.life(one).events.get(one.event)
      if (event === undefined || isOfAnother(recording, event, root)) continue
      own.add(event)
      const { slot } = one.subject
      if (slot === undefined || Object.hasOwn(batchSteps, one.step)) continue
      const group = groupOf(one.actor)
      const steps = inOrder(recording, recording.slots.get(`${group} ${slot}`) ?? [])
      const step = one.step.replace(/^recovered /, '')
      const isRecovered = step !== one.step
      found.push({
        group,
        slot,
        transaction: key,
        step,
        applied: event,
        isRecovered,
        steps: ofChosenValue(steps, event, isRecovered),
      })
    }
  }
  const events = inOrder(recording, own)
  found.push(...recoveredSlots(recording, events, found, root.kind === 'request' && root.outcome === 'ok'))
  found.sort((one, other) => recording.at(one.applied) - recording.at(other.applied))
  const transactions = new Set(entries.flatMap(({ subject }) => transactionKey(subject) ?? []))
  return {
    root,
    transactions: [...transactions],
    ...timeRange(recording, root, entries),
    events,
    entries,
    slots: firstApplications(found),
    left,
  }
}

/** Earlier ballots may have proposed other values for a slot. A recovered value comes from the ballot before. */
function ofChosenValue(
  steps: readonly Handled[],
  applied: Handled,
  isRecovered: boolean,
): readonly Handled[] {
  const accepts = steps.filter(({ type }) => isAccept(type))
  const terms = [...new Set(accepts.map(({ subject }) => subject.term))]
  if (terms.length < 2) return steps
  const own = accepts.findLast(({ process, event }) => process === applied.process && event < applied.event)
  const last = own === undefined ? terms.length - 1 : terms.indexOf(own.subject.term)
  const wasProposedAgain = isRecovered && own !== undefined && own.cause > 0
  const ours = terms.slice(Math.max(0, wasProposedAgain ? last - 1 : last), last + 1)
  return steps.filter(({ subject: { term } }) => term === undefined || ours.includes(term))
}

/** A restarted leader applies its last slots again. */
function firstApplications(slots: readonly Slot[]): readonly Slot[] {
  const first = new Map<string, Slot>()
  for (const one of slots) {
    const key = `${one.group} ${one.slot} ${one.transaction}`
    if (!first.has(key)) first.set(key, one)
  }
  return [...first.values()]
}

function inOrder(recording: Recording, events: Iterable<Handled>): Handled[] {
  return [...events].sort(
    (one, other) =>
      recording.at(one) - recording.at(other) ||
      (one.process === other.process ? one.event - other.event : 0),
  )
}

/** A call, the requests that its client has sent for it, and in a step of a job, the calls of that run. */
function partsOf(recording: Recording, call: Requested): readonly Requested[] {
  const isJob = originOf(call.label)?.kind === 'job'
  return recording.requests.filter(one => {
    if (one === call) return true
    const endedAfterMs = recording.at(one) + one.tookMs - recording.at(call)
    if (one.label !== call.label || endedAfterMs > call.tookMs + recording.timeline.errorMs) return false
    if (isCall(one)) return isJob && one.path === call.path && one.tookMs < call.tookMs && endedAfterMs > 0
    return one.traceId === call.traceId && one.parentId === call.parentId && endedAfterMs > -maxReportDelayMs
  })
}

/** All calls and transactions of the request and its parts, and the entries that name them. */
function follow(recording: Recording, root: Root, parts: readonly Requested[]) {
  const keys = new Set<string>()
  const entries = new Set<Keyed>()
  const waiting: string[] = []
  const add = (key: string): void => {
    if (keys.has(key)) return
    keys.add(key)
    waiting.push(key)
  }
  const adopt = (one: Keyed): void => {
    for (const key of keysOf(one.subject)) add(key)
    if (one.kind === 'handled') for (const key of batchedCallsOf(recording, one)) add(key)
  }
  const run = recording.life(root)
  if (root.kind === 'handled') adopt(root)
  const request = root.kind === 'request' ? root.event : root.cause
  for (const entry of callsOf(run, request)) adopt(entry)
  for (const part of parts) {
    for (const entry of callsOf(recording.life(part), part.event)) adopt(entry)
    // A shared commit is caused by only one of its calls, but all of them record its ID.
    for (const entry of recording.keyed.get(transactionKey(part.subject) ?? '') ?? [])
      if (entry.kind === 'handled' && entry.from === '') adopt(entry)
  }
  let left = 0
  for (let key = waiting.pop(); key !== undefined; key = waiting.pop()) {
    for (const entry of recording.keyed.get(key) ?? []) {
      if (entries.has(entry) || isOfAnother(recording, entry, root)) continue
      if (entries.size >= maxEntries) {
        left++
        continue
      }
      entries.add(entry)
      // The response of a quorum replica serves a whole round, so its consequences may belong to other requests.
      if (entry.kind !== 'handled' || !isRequester(entry.actor) || isQuorumReplica(entry.from)) continue
      for (const next of callsOf(recording.life(entry), entry.event)) adopt(next)
    }
  }
  return { keys, entries: [...entries], left }
}

/** If the event queued its request for calls that serve several: the request's ID there, and those calls. */
function batchedCallsOf(recording: Recording, event: Handled): readonly string[] {
  const queued = recording
    .life(event)
    .concerns.get(event.event)
    ?.find(({ step }) => step === batchSteps.queued)
  const id = queued && transactionKey(queued.subject)
  if (id === undefined) return []
  const calls = recording.shared.get(id)?.filter(({ step }) => step === batchSteps.called) ?? []
  return [
    id,
    ...calls.flatMap(({ actor, subject }) => keysOf({ call: { asker: actor, number: subject.slot ?? 0 } })),
  ]
}

/**
 * Whether an entry belongs to another request with the same ID, because the caller retried. Sessions and services do no
 * work for a request after its response.
 */
function isOfAnother(recording: Recording, entry: Keyed, root: Root): boolean {
  // A message of an earlier request may arrive late.
  const began = (entry.kind === 'handled' && recording.sentFor(entry)) || entry
  const atMs = recording.at(began) - recording.at(root)
  const { errorMs } = recording.timeline
  if (atMs < -errorMs - (isReported(root) ? maxReportDelayMs : 0)) return true
  if (root.kind !== 'request' || atMs <= root.tookMs + errorMs) return false
  // The replicas beyond a quorum respond later.
  return addressesOf(entry).some(isRequester) && !addressesOf(entry).some(isQuorumReplica)
}

/** Whether a client has run the call, and has reported it afterwards. */
export function isReported(root: Root): boolean {
  return root.kind === 'request' && root.client === reportingClient
}

function addressesOf(entry: Keyed): readonly string[] {
  if (entry.kind === 'replied') return [entry.actor]
  return [entry.from, entry.kind === 'handled' ? entry.actor : entry.to]
}

/** The calls made by an external request, or by an event of a session or service. */
function callsOf(run: Life, event: number): readonly Keyed[] {
  return run.asked.get(event) ?? []
}

/** From the request's arrival to its response, or else to its last record. */
function timeRange(recording: Recording, root: Root, entries: readonly Keyed[]) {
  // A reported call is recorded as if it had ended when its report arrived, but it began before its first request.
  const beganMs = Math.min(...[root, ...(isReported(root) ? entries : [])].map(one => recording.at(one)))
  if (root.kind === 'request') return { beganMs, endedMs: beganMs + root.tookMs, isAnswered: true }
  const replied = responseTo(root, entries)
  if (replied !== undefined) {
    const by = recording.life(replied).events.get(replied.event)
    const tookMs = by === undefined ? 0 : by.tookMs
    return { beganMs, endedMs: recording.at(replied) + tookMs, isAnswered: true }
  }
  const last = Math.max(beganMs, ...entries.map(entry => recording.at(entry)))
  return { beganMs, endedMs: last, isAnswered: false }
}

function responseTo(root: Handled, entries: readonly Keyed[]): Replied | undefined {
  const [key] = keysOf(root.subject)
  return entries.filter(entry => entry.kind === 'replied').find(({ subject }) => keysOf(subject)[0] === key)
}

/** The requests of a recording: those that ended, and the first events of those whose end is not recorded. */
export function rootsOf(recording: Recording): readonly Root[] {
  const roots: Root[] = [...recording.requests]
  const known = new Set(recording.requests.map(({ process, event }) => `${process} ${event}`))
  for (const run of recording.lives) {
    for (const event of run.events.values()) {
      if (!isExternalRequest(run, event)) continue
      const request = `${run.process} ${event.cause || event.event}`
      if (!known.has(request)) roots.push(event)
      known.add(request)
    }
  }
  return roots.sort((one, other) => recording.at(one) - recording.at(other))
}

/** Excludes administrative requests, which go to replicas and have no cause. */
function isExternalRequest({ node, events }: Life, { from, cause, subject, actor }: Handled): boolean {
  if (from !== '' || subject.call?.asker !== node) return false
  return cause === 0 ? isRequester(actor) : cause > 0 && !events.has(cause)
}
