/**
 * A replica whose state file is corrupt or missing (RP26, RP27). It catches up like an empty one, from its log or from
 * a snapshot, and otherwise repairs the file (repair.ts). Its log has lost nothing, and keeps voting.
 */
import {
  importedBytes,
  type Outbox,
  StateCorrupt,
  type StateFiles,
  StorageError,
  salvageRemedy,
} from '@synod/runtime/protocol'
import { readMeta } from '../replicated/store/file.ts'
import { abandonRepair, type Repair, repairStep } from './repair.ts'
import { type ReplicaState, toLead, toOtherReplica } from './state.ts'
import type { CheckpointMeta, StatePointer } from './state-pointer.ts'

export interface Rebuild {
  /** The replacement must reach this slot of the lost file. */
  readonly slot: number
  /** The lost file, relative to the data folder. */
  readonly path: string
  readonly problem: string
  /** The files that stay until the replacement is durable. */
  readonly retained: readonly string[]
  /** How long no member has responded to the request for a snapshot. */
  unansweredMs: number
  /** The log is truncated, and the group has no other member. */
  hasNoSource?: boolean
  /** Absent if the file was discarded. */
  readonly repair?: Repair
}

const stallMs = 10_000
/** Enough for a leader to step down, and for several elections. */
const abstainMs = 5_000
const abstainEveryMs = 20_000

export function beginRebuild(
  files: StateFiles,
  group: string,
  pointer: StatePointer,
  problem: string,
  out: Outbox,
): Rebuild {
  const path = `state/${group}.${pointer.name}.db`
  // After the rows were restored from an older copy, a file that they do not name may be the only complete one.
  const retained = files
    .names()
    .filter(name => name === pointer.name || slotIn(files, name) >= pointer.applied)
  out.note('state file corrupt', { group, file: path, problem })
  out.setTimer('rebuild', 0)
  return {
    slot: pointer.applied,
    path,
    problem,
    retained,
    unansweredMs: 0,

    repair: { pointer },
  }
}

function slotIn(files: StateFiles, name: string): number {
  try {
    if (importedBytes(files.open(name)) !== undefined) return 0
    return readMeta<CheckpointMeta>(files.open(name))?.applied ?? 0
  } catch (error) {
    if (error instanceof StateCorrupt) return 0
    throw error
  }
}

/** [RP27] The log may win any election meanwhile, so this is repeated. */
export function onRebuildTimer(state: ReplicaState, out: Outbox): void {
  const { rebuild, lead, incoming, place } = state
  if (rebuild === undefined) return
  const { hasNoSource, repair } = rebuild
  const repairs = hasNoSource || isStalled(rebuild) || repair?.scan !== undefined
  if (repair && repairs && repairStep(state, repair, out)) return
  if (hasNoSource && (repair === undefined || repair.failure !== undefined))
    throw noSourceError(state, rebuild)
  out.setTimer('rebuild', place.tuning.retryMs)
  detectStall(state, rebuild, out)
  if (lead === undefined || incoming === undefined) return
  // The source of the snapshot changes until one has the state.
  const target =
    place.others.find(({ node }) => node === incoming.node) ??
    place.others[Math.floor(out.random() * place.others.length)]
  if (target === undefined) return
  toLead(state, { type: 'handOver', to: target.node }, out)
  state.yieldedLead = true
}

/** [RP28, RP29] Reports once that no member sends the snapshot, and then makes the log ignore its peers periodically. */
function detectStall(state: ReplicaState, rebuild: Rebuild, out: Outbox): void {
  const { incoming, place } = state
  const { retryMs } = place.tuning
  if (incoming === undefined || incoming.staging !== undefined) {
    rebuild.unansweredMs = 0
    return
  }
  rebuild.unansweredMs += retryMs
  if (!isStalled(rebuild)) return
  const stalledMs = rebuild.unansweredMs - stallMs
  if (stalledMs < retryMs) out.note('rebuild stalled', { group: place.group, file: rebuild.path })
  if (stalledMs % abstainEveryMs < retryMs && place.isMember && place.others.length >= 2)
    toLead(state, { type: 'handOver', to: incoming.node, abstainMs }, out)
}

export function isStalled({ unansweredMs }: Rebuild): boolean {
  return unansweredMs >= stallMs
}

/** [RP27] Called at each tick. A leader that was asked to lead does not return the leadership by itself. */
export function reclaimLead(state: ReplicaState, out: Outbox): void {
  const { yieldedLead, rebuild, leader, chosen, host } = state
  if (!yieldedLead || rebuild !== undefined || leader === undefined || chosen > host.applied) return
  state.yieldedLead = false
  if (state.lead === undefined) toOtherReplica(state, leader, { type: 'replica.rebuilt' }, out)
}

/** Ends the node. */
function noSourceError(
  { place: { group }, files }: ReplicaState,
  { path, problem, repair }: Rebuild,
): StorageError {
  const causes = [...new Set([problem, repair?.failure ?? problem])].join('; ')
  return new StorageError(
    `cannot use ${path} (${causes}), and group ${group} has no other replica to rebuild it from. ` +
      `No data was deleted. Put the file back if it was moved. Otherwise, ${salvageRemedy(files.dataFolder)}`,
  )
}

export function finishRebuild(state: ReplicaState, out: Outbox): void {
  if (state.rebuild === undefined) return
  out.note('state rebuilt', { group: state.place.group, slot: state.flushed })
  endRebuild(state, out)
}

export function endRebuild(state: ReplicaState, out: Outbox): void {
  for (const name of state.rebuild?.retained ?? []) out.state({ remove: name })
  if (state.rebuild?.repair) abandonRepair(state, state.rebuild.repair, out)
  state.rebuild = undefined
}

/** The log is truncated, and the group has no other member. */
export function onNoSource(rebuild: Rebuild, logBase: number): void {
  rebuild.hasNoSource = true
  if (rebuild.repair !== undefined) rebuild.repair.logBase = logBase
}
