/** Commits the open batch of the gate, one commit at a time, in the background if the storage can (KN2). */
import type { CommitResult } from '../storage/storage.ts'
import type { Core } from './core.ts'
import type { Batch } from './gate.ts'

export interface RunningCommit {
  readonly batch: Batch
  readonly turn: number
  readonly isBackground: boolean
  /** By the recorder's clock. */
  readonly recordedMs: number
  /** Moved forward by the time for which the process did not run, because that says nothing about the disk. */
  beganMs: number
  result: CommitResult | undefined
}

export function canBeginCommit({ commit, gate, wantsCommit }: Core): boolean {
  return commit === undefined && (gate.open.writes.length > 0 || wantsCommit)
}

/** Whether a read of the storage would wait for the disk. */
export function isDiskBusy({ commit }: Core): boolean {
  return commit !== undefined && commit.result === undefined
}

/** At the end of a turn. With `isBlocking`, or if the storage cannot do otherwise, it also ends the commit. */
export function beginCommit(core: Core, isBlocking = false): void {
  if (!canBeginCommit(core)) return
  const { ports, gate } = core
  const { storage } = ports
  const hasRows = gate.open.writes.length > 0
  const sightings = ports.sightings?.(hasRows)
  core.wantsCommit = false
  if (!hasRows && sightings === undefined) return
  const turn = storage.turn() + 1
  core.delivery.transmit(ports, true)
  ports.crashPoint?.('beforeCommit', turn)
  const commit: RunningCommit = {
    batch: gate.seal(),
    turn,
    isBackground: storage.beginCommit !== undefined && !isBlocking,
    recordedMs: ports.recorder?.clock() ?? 0,
    beganMs: ports.clock().monotonicMs,
    result: undefined,
  }
  core.commit = commit
  if (storage.beginCommit === undefined || isBlocking) {
    storage.commit(turn, commit.batch.writes, sightings)
    commit.result = { tookMs: ports.clock().monotonicMs - commit.beganMs }
    endCommit(core)
    return
  }
  storage.beginCommit(turn, commit.batch.writes, sightings, result => {
    commit.result = result
    ports.wake()
  })
  resumePaused(core)
}

/** Releases the effects of a commit that has ended. Throws its error. */
export function endCommit(core: Core): void {
  const { commit, ports, gate } = core
  if (commit?.result === undefined) return
  if ('error' in commit.result) throw commit.result.error
  const { batch, turn, recordedMs } = commit
  const { tookMs } = commit.result
  ports.crashPoint?.('afterCommit', turn)
  ports.recorder?.committed(turn, batch.writes, recordedMs, recordedMs + tookMs, commit.isBackground)
  core.commit = undefined
  core.committed = { writes: batch.writes.length, tookMs }
  core.delays.commitEnded(tookMs, core.now.monotonicMs)
  gate.release(batch)
  resumePaused(core)
}

/** [KN41] Blocks until all rows so far are durable. */
export function commitEverything(core: Core): void {
  core.ports.storage.awaitCommit?.()
  endCommit(core)
  beginCommit(core, true)
}

function resumePaused({ delivery, timers }: Core): void {
  for (const cell of delivery.unpauseAll()) timers.unpark(cell)
}
