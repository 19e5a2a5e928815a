/** Choices: the moments when a majority of a group's disks has a slot. From then on, no crash can undo it. */
import type { Handled } from '@synod/runtime/host'
import { isAccept, nodeOf } from './names.ts'
import type { Recording } from './recording.ts'
import { acceptedLast, type CriticalPath } from './trace/critical-path.ts'
import type { RequestRecords, Slot } from './trace/request-records.ts'

/** A member's disk, which wrote a slot. */
export interface Disk {
  readonly node: string
  readonly fromMs: number
  readonly toMs: number
  /** The rows of this commit; others may belong to other requests. */
  readonly rows: number
  readonly isCritical: boolean
}

export interface Choice {
  readonly group: string
  readonly slot: number
  readonly term?: string
  /** `session:sequence` */
  readonly transaction: string
  /** What became of the transaction there: `prepared`, `committed`. */
  readonly step: string
  /** The leader that proposed it. */
  readonly node: string
  readonly beganMs: number
  /** The proposal is not recorded, so `beganMs` and `chosenMs` are upper bounds. */
  readonly isStartUnknown?: true
  /** The node that completed the slot after a leader change, and when it began. */
  readonly recovery?: { readonly node: string; readonly fromMs: number }
  /** A majority of the disks has it. */
  readonly chosenMs: number
  /** A leader has heard of it, and has applied it. */
  readonly appliedMs: number
  /** Where it was applied, and when that ended. */
  readonly learner: { readonly node: string; readonly doneMs: number }
  /** The group uses Viewstamped Replication instead of Paxos. */
  readonly isViewstamped?: true
  /** In the order in which they finished. */
  readonly disks: readonly Disk[]
  readonly members: number
  readonly isCritical: boolean
}

export function choicesOf(
  recording: Recording,
  story: RequestRecords,
  path: CriticalPath,
): readonly Choice[] {
  return story.slots.map(slot => choiceOf(recording, slot, path))
}

function choiceOf(recording: Recording, story: Slot, path: CriticalPath): Choice {
  const { group, slot, transaction, step, applied, steps, isRecovered } = story
  const disks = disksOf(recording, steps, path)
  const members = recording.members.get(group)?.size ?? disks.length
  const majority = Math.floor(members / 2) + 1
  const accepted = acceptedLast(applied, steps)
  const appliedMs = recording.at(applied)
  const heardMs = accepted === undefined ? appliedMs : recording.at(accepted)
  const accepts = steps.filter(({ type }) => isAccept(type))
  const [first] = accepts
  const ballots = [...Map.groupBy(accepts, ({ subject }) => subject.term).values()]
  const again = accepts.find(({ process, cause }) => process === applied.process && cause > 0)
  // A value is chosen when a majority has stored it under the same ballot.
  const storedMs = ballots.flatMap(ballot => disksOf(recording, ballot, path)[majority - 1]?.toMs ?? [])
  // Unless its commit runs in the background, a leader counts its own vote first, and the commit then blocks the node.
  const ownDisk = disks.find(({ node }) => node === applied.node)
  const isBackground = accepts.some(
    step => step.node === applied.node && recording.commitOf(step)?.isBackground,
  )
  const knownMs = isBackground ? heardMs : Math.max(heardMs, ownDisk?.toMs ?? heardMs)
  const term = accepted?.subject.term
  return {
    group,
    slot,
    ...(term !== undefined && { term }),
    transaction,
    step,
    node: first === undefined ? applied.node : nodeOf(first.from) || first.node,
    beganMs: Math.min(
      heardMs,
      first === undefined ? heardMs : recording.at(recording.sentFor(first) ?? first),
    ),
    ...((first === undefined || (first.cause < 0 && !recording.sentFor(first))) && { isStartUnknown: true }),
    ...(isRecovered && {
      recovery: { node: applied.node, fromMs: Math.min(appliedMs, recording.at(again ?? applied)) },
    }),
    chosenMs: Math.min(knownMs, ...storedMs),
    appliedMs,
    learner: {
      node: applied.node,
      doneMs: Math.min(appliedMs + applied.tookMs, recording.lastSeenMs(applied)),
    },
    ...(first?.type === 'prepareOp' && { isViewstamped: true }),
    disks,
    members,
    isCritical: path.events.has(applied),
  }
}

/** Messages may come twice, but a disk writes a slot once. */
function disksOf(recording: Recording, steps: readonly Handled[], path: CriticalPath): Disk[] {
  const disks = new Map<string, Disk>()
  for (const step of steps) {
    const commit = isAccept(step.type) && !disks.has(step.node) ? recording.commitOf(step) : undefined
    if (commit === undefined) continue
    const fromMs = recording.at(commit)
    const { rows, tookMs } = commit
    disks.set(step.node, {
      node: step.node,
      fromMs,
      toMs: fromMs + tookMs,
      rows,
      isCritical: path.commits.has(commit),
    })
  }
  return [...disks.values()].sort((one, other) => one.toMs - other.toMs)
}
