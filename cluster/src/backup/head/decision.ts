/**
 * Who may write a prefix, and the record that each step appends. These functions are pure.
 *
 * The head is a register with compare-and-swap, so the safety argument is short:
 * 1. A point is appended only if `decide` returns `hold` for the preceding record.
 * 2. That requires data which contains the point of that record, or which an operator chose in its place.
 * 3. So each current point contains all earlier ones, back to the operator's last choice.
 * Waiting and leases do not affect this. They limit the writes that are acknowledged but never stored.
 */
import type { Mark } from '../../config/history.ts'
import { maxHandoverBackoffMs, silenceFactors } from './claim-timing.ts'
import type { Head, Point, Writer } from './record.ts'

/** A process and its data. */
export interface Candidate {
  readonly writer: Writer
  /** The process has no data yet, and will restore whatever it claims. */
  readonly isEmpty: boolean
  /** The data contains or replaces these points, and the earlier ones of the same writers. */
  readonly marks: readonly Mark[]
  /** Earlier starts of this folder that may still hold the claim. */
  readonly formerWriters: readonly string[]
  /** `current` if the data has been current, or was restored to continue the current timeline. */
  readonly role: 'current' | 'side' | undefined
  /** What the logs, or the backups in a prefix without a head, showed about the points of one writer. */
  readonly verified: { readonly writer: string; readonly standing: Standing } | undefined
}

export type Standing = 'current' | 'stale' | 'side'

/** What this process has seen of the writer that the head names. */
export type Activity = 'unknown' | 'active' | 'silent'

/** After `verify`, the caller sets `verified` and decides again. */
export type Action = 'hold' | 'claim' | 'wait' | 'verify' | 'stale' | 'side'

/** With two hashes of 16 characters for each request, this bounds a record at about 12 kB. */
const maxRequestHashes = 512

export function decide(head: Head, self: Candidate, activity: Activity): Action {
  const standing = standingOf(head, self)
  if (standing !== 'current') return standing
  const { writer } = head
  if (writer === undefined) return 'claim'
  if (isSameWriter(writer, self.writer)) return 'hold'
  // This folder may be a copy, whose original still serves under its lease.
  if (activity === 'silent' || (self.formerWriters.includes(writer.id) && !writer.hasLease)) return 'claim'
  const isNew = isNewRequest(self.writer.requests, [...head.requests, ...writer.requests])
  const mayBeSide = isNew && self.role !== 'current' && !isExclusive(self.writer)
  return mayBeSide && activity === 'active' ? 'side' : 'wait'
}

/** [HD23] Whether its settings declare that the bucket has the only lasting copy of its data. */
export function isExclusive(writer: Pick<Writer, 'hasPeers' | 'hasLease' | 'allowsHandover'>): boolean {
  return !writer.hasPeers && (writer.hasLease === true || writer.allowsHandover)
}

function standingOf(head: Head, self: Candidate): Standing | 'verify' {
  if (self.isEmpty) return 'current'
  const { mark, timeline, point } = head
  const isOwnTimeline = timeline !== undefined && timeline === self.writer.timeline
  if (self.role === 'side' && !isOwnTimeline) return 'side'
  if (hasMark(self.marks, mark)) return 'current'
  const verified = self.verified?.writer === mark.writer ? self.verified.standing : 'verify'
  if (timeline === undefined) return self.role ?? verified
  if (!isOwnTimeline) {
    const wasCurrent = self.role === 'current' || head.legacyTimelines.includes(self.writer.timeline ?? '')
    return wasCurrent ? 'stale' : 'side'
  }
  if (point === undefined) return 'current'
  return head.isReplicated || self.writer.hasPeers ? verified : 'stale'
}

export function hasMark(marks: readonly Mark[], mark: Mark): boolean {
  return marks.some(({ writer, serial }) => writer === mark.writer && serial >= mark.serial)
}

/** A process keeps its claim when it grows into a cluster, and when the cluster shrinks to one member. */
function isSameWriter(one: Writer, other: Writer): boolean {
  const shareTimeline = one.timeline !== undefined && one.timeline === other.timeline
  return one.id === other.id || (shareTimeline && (one.hasPeers || other.hasPeers))
}

/** `hashes` are the spellings of one request. There are none for an automatic restore. */
export function isNewRequest(hashes: readonly string[], fulfilled: readonly string[]): boolean {
  return hashes.length > 0 && !hashes.some(hash => fulfilled.includes(hash))
}

function after(head: Head, changes: Partial<Head>): Head {
  return { ...head, ...changes, number: head.number + 1 }
}

/** Makes or renews a claim. */
export function withClaim(head: Head, writer: Writer): Head {
  const successor = head.writer?.id === writer.id ? head.successor : undefined
  return after(head, { writer, successor, survivor: undefined, renewed: head.number + 1, isComplete: false })
}

export function withSurvivor(head: Head, survivor: Head['survivor']): Head {
  return after(head, { survivor })
}

/**
 * [HD29] Whether a process that has never had the claim lets the survivor go first. A process that has started after a survivor
 * announced its restart may be that restart.
 */
export function yieldsToSurvivor({ survivor }: Head, precedesSurvivor: boolean): boolean {
  return survivor === 'resumes' || (survivor === 'restarts' && precedesSurvivor)
}

/** [HD30] The backoff after a claim that ends a failed takeover. */
export function backoffAfterFailure({ backoff }: Head): Head['backoff'] {
  return { failures: (backoff?.failures ?? 0) + 1, isActive: true }
}

/** [HD30] The backoff once the writer has held its claim for this time. The first lasts as long as the outage before it. */
export function backoffAfterHolding(
  { backoff }: Head,
  { timeoutMs }: Writer,
  heldMs: number,
): Head['backoff'] {
  if (backoff === undefined || heldMs >= 2 * maxHandoverBackoffMs) return undefined
  const delayMs = Math.min(
    maxHandoverBackoffMs,
    silenceFactors.reclaim * timeoutMs * 2 ** (backoff.failures - 1),
  )
  return { ...backoff, isActive: backoff.isActive && heldMs < delayMs }
}

/** [HD30] After a single failure, only a process that was started during it waits, so a corrected release is not delayed. */
export function defersHandover({ backoff }: Head, hasYielded: boolean): boolean {
  return backoff?.isActive === true && (backoff.failures > 1 || hasYielded)
}

export function withPoint(
  head: Head,
  writer: Writer,
  mark: Mark,
  point: Point,
  legacyTimelines: readonly string[] = [],
): Head {
  return {
    ...withClaim(head, writer),
    mark,
    point,
    timeline: writer.timeline,
    isReplicated: writer.hasPeers,
    isLeased: writer.hasLease,
    proofs: writer.proofs,
    requests: [...new Set([...head.requests, ...writer.requests])].slice(-maxRequestHashes),
    legacyTimelines: [...new Set([...head.legacyTimelines, ...legacyTimelines])],
  }
}

/**
 * A full backup is older than the restore points that were taken during its upload, and so is a former leader's point. At equal
 * slots, a restore point may still have a later revocation of a token.
 */
export function isOutdated(point: Point, current: Point): boolean {
  if (isBehind(point.slots, current.slots)) return true
  return point.segments === 0 && current.segments > 0 && !isBehind(current.slots, point.slots)
}

export function isBehind(slots: Point['slots'], current: Point['slots']): boolean {
  return Object.entries(slots).some(([group, slot]) => slot < (current[group] ?? 0))
}

/** Passes the claim to the successor that has asked for it, if any. */
export function withRelease(head: Head, isComplete: boolean): Head {
  return after(head, {
    writer: head.successor,
    successor: undefined,
    survivor: undefined,
    // The backoff has protected the writer that now leaves. The count remains, in case the next takeover fails too.
    backoff: head.backoff && { ...head.backoff, isActive: false },
    renewed: head.number + 1,
    isComplete,
  })
}

export function withSuccessor(head: Head, successor: Writer | undefined): Head {
  return after(head, { successor })
}

/** The writer stays in the record, so that the promoted timeline waits until that writer has stopped serving. */
export function withPromotion(
  head: Head,
  timeline: string,
  nonce: string,
  requests: readonly string[] = [],
): Head {
  return after(head, {
    timeline,
    point: undefined,
    sharedBy: undefined,
    tokens: undefined,
    mark: { writer: nonce, serial: 0 },
    successor: undefined,
    requests: [...new Set([...head.requests, ...requests])].slice(-maxRequestHashes),
  })
}
