/**
 * Repairs a corrupt state file without another replica (RP70, RP71). The intact entries are copied to a new file, the
 * pointer switches to it, and the replica restarts. The `rebuild` timer drives all steps, and completes their writes.
 */
import { activitiesOf, type DamageScan, type Outbox, Restart, StateCorrupt } from '@synod/runtime/protocol'
import { isDerived, scannedMeta } from '../replicated/store/damage.ts'
import { headerKey, localPrefix } from '../replicated/store/format.ts'
import { createFile } from './file-writer.ts'
import type { ReplicaState } from './state.ts'
import { type CheckpointMeta, pointerRow, requireCheckpoint, type StatePointer } from './state-pointer.ts'

export interface Repair {
  /** Of the corrupt file. */
  readonly pointer: StatePointer
  scan?: DamageScan | undefined
  copy?: Copy | undefined
  /** The slot up to which the log is truncated. Known if the group has no other member. */
  logBase?: number
  /** [RP72] Set if the file ends before the pointer's slot, and the log covers the rest. */
  isOutdated?: boolean
  /** Why the file cannot be repaired. */
  failure?: string
}

interface Copy {
  readonly name: string
  /** Undefined once the last batch is submitted. */
  next: string | undefined
  bytes: number
  isComplete: boolean
}

const activity = 'state file repair'
const batchBytes = 512 << 10
/** Keys and views of small entries are much larger than their encoding. */
const heapBytes = 8 * batchBytes

/** Returns false if the repair has failed or waits for the budget. Otherwise the `rebuild` timer will fire again. */
export function repairStep(state: ReplicaState, repair: Repair, out: Outbox): boolean {
  if (repair.failure !== undefined) return false
  try {
    return advance(state, repair, out)
  } catch (error) {
    if (!(error instanceof StateCorrupt)) throw error
    repair.failure = error.message
    abandonRepair(state, repair, out)
    return false
  }
}

/** [RP72] The complete copy of an outdated file, once. The repair then ends, because a second one would find no more. */
export function takeOutdatedCopy(repair: Repair): StatePointer | undefined {
  if (!repair.isOutdated || !repair.copy?.isComplete) return undefined
  const { name } = repair.copy
  repair.scan = undefined
  repair.copy = undefined
  repair.failure = 'the log no longer covers the slots that it lacks'
  return { name, id: repair.pointer.id, applied: 0 }
}

export function abandonRepair({ files }: ReplicaState, repair: Repair, out: Outbox): void {
  repair.scan?.close()
  if (repair.copy) out.state({ remove: repair.copy.name })
  repair.scan = undefined
  repair.copy = undefined
  activitiesOf(files).release(activity, repair.failure)
}

function advance(state: ReplicaState, repair: Repair, out: Outbox): boolean {
  if (repair.copy?.isComplete) throw new Restart('its state file was repaired')
  const work = activitiesOf(state.files)
  repair.scan ??= state.files.scan?.(repair.pointer.name)
  const { scan, pointer } = repair
  if (scan === undefined) throw new StateCorrupt('this storage cannot repair files')
  const copiedBytes = repair.copy?.bytes ?? 0
  work.progress(activity, { done: scan.scannedBytes + copiedBytes, total: 2 * scan.fileBytes, unit: 'bytes' })
  const report = scan.step()
  if (report === undefined) {
    out.setTimer('rebuild', 0)
    return true
  }
  if (repair.copy === undefined) {
    if (!report.lost.every(isDerived)) throw new StateCorrupt('the damage is not limited to indexes')
    if (!report.isVerified) throw new StateCorrupt('its remaining rows may be outdated')
    const meta = scannedMeta<CheckpointMeta>(scan)
    const isCovered = meta !== undefined && meta.applied >= (repair.logBase ?? pointer.applied)
    repair.isOutdated = isCovered && meta.applied < pointer.applied
    requireCheckpoint(meta, isCovered ? { ...pointer, applied: meta.applied } : pointer)
  }
  const diskBytes = Math.max(0, scan.fileBytes - copiedBytes)
  if (!work.reserve(activity, { diskBytes, heapBytes, priority: 'recovery' })) return false
  repair.copy ??= { name: createFile(state, out).writer.name, next: '', bytes: 0, isComplete: false }
  const { copy } = repair
  const dropsIndexes = report.lost.length > 0
  if (copy.next !== undefined) copyBatch(scan, copy, copy.next, dropsIndexes, out)
  else {
    // The restart removes the corrupt file, once this row is durable.
    if (!repair.isOutdated) out.save(pointerRow, { ...pointer, name: copy.name } satisfies StatePointer)
    out.note('state file repaired', { group: state.place.group, rebuildsIndexes: dropsIndexes })
    out.setTimer('rebuild', 0)
    copy.isComplete = true
    scan.close()
    work.release(activity)
  }
  return true
}

/** The header has the highest key, so an incomplete copy never opens (RM23). */
function copyBatch(scan: DamageScan, copy: Copy, from: string, dropsIndexes: boolean, out: Outbox): void {
  const isCopied = (key: string): boolean => !(dropsIndexes && key.startsWith(localPrefix))
  const found = scan.read(isCopied(from) ? from : headerKey, batchBytes)
  const keys = found.keys.filter(isCopied)
  const values = found.values.filter((_, at) => isCopied(found.keys[at] as string))
  for (const { length } of [...keys, ...values]) copy.bytes += length
  copy.next = found.next
  out.state({ write: copy.name, batch: { keys, values, commit: true }, done: 'rebuild' })
}
