/** The row that names a replica's state file, and the check that the file belongs to that row (RP23). */
import { StateCorrupt, type StateFiles } from '@synod/runtime/protocol'
import type { GroupConfig } from '../replicated/group.ts'
import type { Host } from '../replicated/machine-host.ts'
import type { StateMachine } from '../replicated/state-machine.ts'
import { openStore } from '../replicated/store/file.ts'

export const pointerRow = 'file'

export interface StatePointer {
  /** A decimal number. */
  readonly name: string
  /** Random, and also stored in the file. */
  readonly id: string
  /** The file holds this slot, or a later one if a crash came before this row was saved. */
  readonly applied: number
  /** The members that the state names, for when the file is lost. */
  readonly group?: GroupConfig
}

export type Position = Readonly<Omit<Host, 'store'>>

/** Committed to the file with each checkpoint. */
export interface CheckpointMeta extends Position {
  readonly id: string
}

export interface OpenState {
  readonly name: string
  readonly id: string
  readonly host: Host
}

export function positionOf({ applied, index, timeMs, digest }: Position): Position {
  return { applied, index, timeMs, digest }
}

/** Throws `StateCorrupt` if the file is missing or corrupt, belongs to another replica, or is older than the pointer. */
export function openState(
  files: Pick<StateFiles, 'open' | 'budget'>,
  pointer: StatePointer,
  machine: StateMachine,
): OpenState {
  const { name, id } = pointer
  const { store, meta } = openStore<CheckpointMeta>(files.open(name), machine, files.budget)
  return { name, id, host: { store, ...positionOf(requireCheckpoint(meta, pointer)) } }
}

/** Throws `StateCorrupt` unless `meta` is the checkpoint that the pointer refers to, or a later one of the same file. */
export function requireCheckpoint(
  meta: CheckpointMeta | undefined,
  { id, applied }: StatePointer,
): CheckpointMeta {
  if (meta === undefined) throw new StateCorrupt('the state file contains no checkpoint')
  if (meta.id !== id) throw new StateCorrupt('the state file belongs to another replica')
  if (meta.applied < applied)
    throw new StateCorrupt(
      `the state file ends at slot ${meta.applied}, but slot ${applied} was written to it`,
    )
  return meta
}

export function unlessCorrupt<Result>(read: () => Result): Result | undefined {
  try {
    return read()
  } catch (error) {
    if (error instanceof StateCorrupt) return undefined
    throw error
  }
}

export function newFileId(random: () => number): string {
  return Math.floor(random() * 2 ** 52).toString(36)
}
