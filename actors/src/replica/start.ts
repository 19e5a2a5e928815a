/** Starts a replica from its state file, and removes the files of interrupted transfers. */
import {
  filesOf,
  type Outbox,
  type Rows,
  type Start,
  StateCorrupt,
  type StateFiles,
} from '@synod/runtime/protocol'
import { successionOf } from '../replicated/group.ts'
import { follow, newGroupClock } from '../replicated/group-clock.ts'
import { newHost } from '../replicated/machine-host.ts'
import type { StateMachine } from '../replicated/state-machine.ts'
import { readMeta } from '../replicated/store/file.ts'
import { matchingFile } from '../upgrade/import-segments.ts'
import { retireSegments, type StaleSegments } from '../upgrade/retire-segments.ts'
import { segmentPosition } from '../upgrade/segments.ts'
import { pointerTo } from './checkpoint.ts'
import { placeIn, placeOf, type ReplicaConfig, type ReplicaMembership } from './config.ts'
import { newFollowerReads } from './follower-reads.ts'
import { beginRebuild, type Rebuild } from './rebuild.ts'
import { type Left, latestConfig, leftRow } from './reconfiguration.ts'
import { resumeTransfer } from './snapshots/fetching.ts'
import { type ReplicaState, type Upstream, upstreamRow } from './state.ts'
import {
  type CheckpointMeta,
  type OpenState,
  openState,
  pointerRow,
  requireCheckpoint,
  type StatePointer,
  unlessCorrupt,
} from './state-pointer.ts'

export function startReplica(
  start: Start<ReplicaConfig>,
  machine: StateMachine,
  rows: Rows,
  out: Outbox,
): ReplicaState {
  const first = placeOf(start)
  const files = filesOf(rows)
  const pointer = rows.get(pointerRow) as StatePointer | undefined
  const { opened, rebuild, staleSegments } = findState(rows, pointer, machine, first, out)
  const host = opened?.host ?? newHost(machine)

  let known = (rows.get(leftRow) as Left | undefined)?.group ?? first.config
  // [RP26] A rebuild uses the members in the pointer, because the file that names them is corrupt.
  if (rebuild && pointer?.group && successionOf(pointer.group) > successionOf(known)) known = pointer.group
  const group = latestConfig(machine, { host }, known)
  const voters = rows.get(upstreamRow) as Upstream['voters'] | undefined
  const place = group !== first.config && voters === undefined ? placeIn(group, first) : first

  const clock = newGroupClock(start.now)
  follow(clock, host.timeMs)
  // The steady clock depends on the latest state, so even a single member has no time until it leads.
  clock.isRight = place.isMember && place.others.length === 0 && machine.clockJumpsMs === undefined
  const state: ReplicaState = {
    place,
    clock,
    detours: { self: start.self, over: new Map(), isLinked: new Map() },
    host,
    files,
    file: opened && { name: opened.name, id: opened.id, inFlight: new Set() },
    lastFile: Math.max(0, ...[...files.names(), pointer?.name].map(Number).filter(Number.isSafeInteger)),
    staleSegments,
    rebuild,
    flushed: host.applied,
    digests: new Map([[host.applied, host.digest]]),
    chosen: rebuild?.slot ?? host.applied,
    base: 0,
    leader: undefined,
    term: '0',
    votes: false,
    lead: undefined,
    side: undefined,
    followerReads: newFollowerReads(),
    away: new Set(),
    pending: undefined,
    incoming: undefined,
    captures: [],
    checkpoint: undefined,
    checkpoints: 0,
    unflushed: { slots: 0, bytes: 0, bytesAtTick: 0 },
    unwritable: undefined,
    succession: undefined,
    calls: 0,
    // The host starts the first log each time. What it says before this replica runs is lost.
    otherLogs: new Set(first.isMember && place !== first ? [first.log, first.lead] : []),
    lacking: undefined,
    upstream: voters && { voters, pulledMs: 0, advancedMs: 0, currentMs: start.now.monotonicMs },
    feed: undefined,
  }
  resumeTransfer(state, rows, out)
  reconcileFiles(state, machine, pointer, out)
  return state
}

function findState(
  rows: Rows,
  pointer: StatePointer | undefined,
  machine: StateMachine,
  { group }: ReplicaMembership,
  out: Outbox,
): { opened?: OpenState; rebuild?: Rebuild; staleSegments?: StaleSegments } {
  const imported = retireSegments(group, machine, rows, out)
  if (imported !== undefined || pointer === undefined) return imported ?? {}
  const files = filesOf(rows)
  try {
    return { opened: openState(files, pointer, machine) }
  } catch (error) {
    if (!(error instanceof StateCorrupt)) throw error
    return { rebuild: beginRebuild(files, group, pointer, error.message, out) }
  }
}

/** The name of the only state file that the replica would neither replace nor delete. */
export function fileRetainedAtStart(rows: Rows, files: StateFiles): string | undefined {
  if (segmentPosition(rows) !== undefined) return matchingFile(rows, files)?.name
  const pointer = rows.get(pointerRow) as StatePointer | undefined
  if (pointer === undefined) return undefined
  const meta = unlessCorrupt(() =>
    requireCheckpoint(readMeta<CheckpointMeta>(files.open(pointer.name)), pointer),
  )
  return meta && pointer.name
}

/** [RP23] The file may be ahead of the pointer, and the log is about to be told the file's slot. */
function reconcileFiles(
  state: ReplicaState,
  machine: StateMachine,
  pointer: StatePointer | undefined,
  out: Outbox,
): void {
  const { file, files, rebuild } = state
  if (file !== undefined) out.save(pointerRow, pointerTo(state, machine, file))
  else if (pointer !== undefined && rebuild === undefined) out.erase(pointerRow)
  for (const name of files.names())
    if (
      name !== file?.name &&
      name !== state.incoming?.staging?.file.name &&
      !rebuild?.retained.includes(name)
    )
      out.state({ remove: name })
}
