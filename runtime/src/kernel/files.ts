/** Connects actors to their state files: effects, completion events and errors (KN43 to KN46). */
import type { Rows } from '../actor.ts'
import { type HostedStateFiles, StateCorrupt, type StateEffect } from '../state-files/state-files.ts'
import type { StorageError } from '../storage/storage.ts'
import type { Cell } from './cell.ts'
import type { Core } from './core.ts'

/** Adds `files` to the rows of an actor that starts. The storage is asked only if the actor uses them. */
export function withFiles(core: Core, cell: Cell, rows: Rows): Rows {
  // A pending removal could hit a file that this start creates.
  if (core.stateEffects.length > 0)
    core.stateEffects = core.stateEffects.filter(one => one.cell.id !== cell.id)
  return {
    get: key => rows.get(key),
    entries: range => rows.entries(range),
    get files(): HostedStateFiles {
      if (cell.files === undefined) {
        cell.files = core.ports.storage.files(cell.id)
        cell.files.reset(error => report(core, cell, error))
      }
      return cell.files
    },
  }
}

/** The actor no longer runs. Its pending writes go too, because the earlier batches of their transaction are discarded. */
export function detachFiles(core: Core, cell: Cell): void {
  if (core.stateEffects.length > 0) {
    core.stateEffects = core.stateEffects.filter(one => one.cell !== cell || 'remove' in one.effect)
  }
  cell.files?.reset()
  cell.files = undefined
  if (core.stateErrors.get(cell) instanceof StateCorrupt) core.stateErrors.delete(cell)
}

export function mergeStateEffect(core: Core, cell: Cell, effect: StateEffect): void {
  if ('remove' in effect) core.timers.cancelCompletions(cell, effect.remove)
  // A batch without a commit does not survive a crash.
  const isDurable = 'remove' in effect || effect.batch.commit
  core.stateEffects.push({ cell, effect, after: isDurable ? core.gate.latest : undefined })
}

export function hasDueStateEffect({ stateEffects }: Core): boolean {
  return stateEffects.length > 0 && stateEffects[0]?.after?.isDurable !== false
}

/** [KN43] Performs the effects up to the first one that waits for a commit. */
export function performStateEffects(core: Core): void {
  const waiting = core.stateEffects.findIndex(({ after }) => after?.isDurable === false)
  for (const { cell, effect } of core.stateEffects.splice(
    0,
    waiting < 0 ? Number.POSITIVE_INFINITY : waiting,
  )) {
    const files = cell.files ?? core.ports.storage.files(cell.id)
    if ('remove' in effect) {
      files.remove(effect.remove)
      core.timers.cancelCompletions(cell, effect.remove)
    } else if (!core.stateErrors.has(cell)) {
      const { write: name, done } = effect
      files.write(name, effect.batch, () => {
        core.timers.complete(cell, done, name)
        core.ports.wake()
      })
    }
  }
}

function report(core: Core, cell: Cell, error: StorageError): void {
  // An actor that starts may catch the error and rebuild the file.
  if (error instanceof StateCorrupt && (cell.status !== 'running' || core.stateErrors.has(cell))) return
  core.stateErrors.set(cell, error)
  core.ports.wake()
}
