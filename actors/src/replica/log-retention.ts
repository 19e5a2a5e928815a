/**
 * Tells the local log which slots other replicas still lack, and how much space is free (../paxos/SPEC.md, PX52, PX53).
 * It affects only the cost of catching up, never safety.
 */
import { activitiesOf, type NodeId, type Outbox, type Rows } from '@synod/runtime/protocol'
import type { Retention } from '../replicated/log.ts'
import { type ReplicaState, toLog, toOtherReplica } from './state.ts'

export interface PeerProgress {
  /** The flushed slot that each voter last reported. */
  readonly voters: Map<NodeId, number>
  /** The flushed slots of read replicas. Durable, because no configuration names those that are down. */
  readers: Readonly<Record<string, number>>
  /** Identifies the last report to the log, so that an idle group writes nothing. */
  reported: string
}

const readersRow = 'readers'
/** The tail of the log is longer than what a smaller group would retain. */
const minDataBytes = 1 << 20

/** Called at the start. A later read would wait for the commit in progress, so a stalled disk would block the process. */
export function loadProgress(state: ReplicaState, rows: Rows): void {
  progressOf(state).readers = (rows.get(readersRow) as PeerProgress['readers'] | undefined) ?? {}
}

function progressOf(state: ReplicaState): PeerProgress {
  state.peerProgress ??= { voters: new Map(), readers: {}, reported: '' }
  return state.peerProgress
}

export function onProgress(state: ReplicaState, node: NodeId, flushed: number): void {
  progressOf(state).voters.set(node, flushed)
}

/** Called after each checkpoint. */
export function reportFlushed(state: ReplicaState, out: Outbox, retention = retentionOf(state)): void {
  progressOf(state).reported = fingerprint(retention)
  toLog(state, { type: 'flushed', slot: state.flushed, ...(retention && { retention }) }, out)
  sendProgress(state, retention, out)
}

/** Called when the log has started, before it fetches anything. */
export function reportRetention(state: ReplicaState, out: Outbox): void {
  const retention = retentionOf(state)
  if (retention !== undefined) reportFlushed(state, out, retention)
}

export function tickRetention(state: ReplicaState, out: Outbox): void {
  updateReaders(state, out)
  const retention = retentionOf(state)
  if (fingerprint(retention) !== progressOf(state).reported) reportFlushed(state, out, retention)
  else sendProgress(state, retention, out)
}

function sendProgress(state: ReplicaState, retention: Retention | undefined, out: Outbox): void {
  const { place, flushed } = state
  if (retention?.dataBytes === undefined) return
  for (const { node } of place.others) toOtherReplica(state, node, { type: 'replica.progress', flushed }, out)
}

function updateReaders(state: ReplicaState, out: Outbox): void {
  const { feed, place, base } = state
  const progress = progressOf(state)
  const slots = new Map(Object.entries(progress.readers))
  for (const [node, { flushed }] of feed?.subscribers ?? []) slots.set(node, flushed)
  for (const { node } of place.members) slots.delete(node)
  const retained = [...slots].filter(([, slot]) => place.isMember && slot >= base)
  const readers = Object.fromEntries(retained)
  if (JSON.stringify(readers) === JSON.stringify(progress.readers)) return
  progress.readers = readers
  if (retained.length > 0) out.save(readersRow, readers)
  else out.erase(readersRow)
}

function retentionOf(state: ReplicaState): Retention | undefined {
  const { purgeTo = 0, base } = state
  const usual = usualRetention(state)
  return purgeTo > base ? { ...usual, ...neededSlots(state), purgeTo } : usual
}

function usualRetention(state: ReplicaState): Retention | undefined {
  const { place, host, files } = state
  if (!place.isMember) return undefined
  const dataBytes = host.store.file?.usedBytes ?? 0
  const needs = dataBytes < minDataBytes ? undefined : { dataBytes, ...neededSlots(state) }
  const activities = activitiesOf(files)
  const freeBytes = activities.availableDiskBytes('reclaim')
  if (!Number.isFinite(freeBytes)) return needs
  return { ...needs, freeBytes, availableBytes: activities.availableDiskBytes() }
}

function neededSlots(state: ReplicaState): Pick<Retention, 'missingFrom' | 'leasedFrom'> {
  const { place, base, feed } = state
  const { voters, readers } = progressOf(state)
  // A voter that has not reported since this replica started may need everything.
  const positions = [...place.others.map(({ node }) => voters.get(node) ?? base), ...Object.values(readers)]
  return {
    // A replica below the base needs a snapshot anyway.
    missingFrom: Math.min(...positions.filter(slot => slot >= base)) + 1,
    leasedFrom: Math.min(...Array.from(feed?.subscribers.values() ?? [], ({ flushed }) => flushed)) + 1,
  }
}

/** Sizes count in steps of about 20%. */
function fingerprint(retention: Retention | undefined): string {
  if (retention === undefined) return ''
  const { missingFrom, leasedFrom, dataBytes, freeBytes, availableBytes } = retention
  const steps = [dataBytes, freeBytes, availableBytes].map((bytes = 0) =>
    Math.round(4 * Math.log2(Math.max(1, bytes))),
  )
  return [missingFrom, leasedFrom, ...steps].join()
}
