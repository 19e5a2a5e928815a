/** Decides when a node removes erased data from its files, and runs the steps in order (SPEC.md). It does no I/O itself. */
import { errorMessage } from '@synod/runtime/protocol'
import type { Log } from '../logging/log.ts'

/** By group, the number of a purge request. */
export type PurgeRequests = Readonly<Record<string, number>>

export interface PurgePorts {
  requests(): PurgeRequests
  /** Undefined if the node has no replica of the group. */
  appliedSlot(group: string): number | undefined
  /** The returned function reports whether the backups no longer need the log entries that were chosen before this call. */
  watchArchive(): () => boolean
  /** Resolves to whether the log is truncated up to the slot. */
  truncateLog(group: string, slot: number): Promise<boolean>
  /** Resolves to false for lack of space. */
  purgeStore(): Promise<boolean>
  /** The returned function reports whether the purge is complete. */
  purgeState(group: string): () => boolean
  purgeRecordings(): Promise<void>
  save(purged: PurgeRequests): void
  nowMs(): number
  /** Waits for about a second. Never resolves after the node has stopped. */
  nextTick(): Promise<void>
  readonly log: Log
}

const purgeTimes = {
  /** The requests of all groups for one erasure arrive within this time. */
  gatherMs: 4_000,
  /** Lets followers and the trace archiver catch up before their sources are deleted. */
  graceMs: 6_000,
  maxArchiveWaitMs: 600_000,
  /** Between two purges. The pause is also at least `pauseFactor` times the duration of the last rewrite. */
  minPauseMs: 20_000,
  maxPauseMs: 600_000,
  pauseFactor: 2,
  warnEveryMs: 300_000,
} as const

export class Purger {
  readonly #ports: PurgePorts
  #purged: PurgeRequests
  /** [PG5] The requests for which only `node.db` may be left. */
  #purgedExceptStore: PurgeRequests = {}
  #isRunning = false
  #notBeforeMs = Number.NEGATIVE_INFINITY
  #failures = 0

  constructor(ports: PurgePorts, purged: PurgeRequests) {
    this.#ports = ports
    this.#purged = purged
  }

  /** Called about once a second. Never rejects. */
  async tick(): Promise<void> {
    const { requests, nowMs, log } = this.#ports
    if (this.#isRunning || nowMs() < this.#notBeforeMs) return
    if (covers(this.#purged, requests())) return
    this.#isRunning = true
    const { minPauseMs, maxPauseMs, pauseFactor } = purgeTimes
    let pauseMs: number
    try {
      pauseMs = Math.max(minPauseMs, pauseFactor * (await this.#purge()))
      this.#failures = 0
    } catch (error) {
      pauseMs = minPauseMs * 2 ** this.#failures++
      log('error', 'erased data is still in the data folder; the purge will be retried', {
        why: errorMessage(error),
      })
    }
    this.#notBeforeMs = nowMs() + Math.min(pauseMs, maxPauseMs)
    this.#isRunning = false
  }

  /** Resolves to the time that the rewrites took. */
  async #purge(): Promise<number> {
    const ports = this.#ports
    await this.#sleep(purgeTimes.gatherMs)
    const requests = ports.requests()
    const replicas = Object.keys(requests).flatMap(group => {
      const applied = ports.appliedSlot(group)
      // [PG4] The last entry identifies the history to the writer of restore points (BU11).
      return applied === undefined ? [] : [{ group, slot: applied - 1 }]
    })
    const isArchived = ports.watchArchive()
    await this.#sleep(purgeTimes.graceMs)
    const isOnlyStoreLeft = covers(this.#purgedExceptStore, requests)
    if (!isOnlyStoreLeft) await ports.purgeRecordings()
    await this.#awaitArchive(isArchived)
    await this.#until('a replica that is catching up', async () => {
      const results = await Promise.all(replicas.map(({ group, slot }) => ports.truncateLog(group, slot)))
      return results.every(Boolean)
    })
    const startedMs = ports.nowMs()
    const isStorePurged = await ports.purgeStore()
    const states = isOnlyStoreLeft ? [] : replicas.map(({ group }) => ports.purgeState(group))
    await this.#until('the rewrite of a state file, which needs disk space and no open snapshot', () =>
      states.every(isPurged => isPurged()),
    )
    this.#purgedExceptStore = requests
    if (!isStorePurged) throw new Error('node.db is too large to rewrite, or the disk lacks the space')
    const purged = { ...this.#purged, ...requests }
    ports.save(purged)
    this.#purged = purged
    ports.log('info', 'purged erased data from the data folder', {})
    return ports.nowMs() - startedMs
  }

  async #awaitArchive(isArchived: () => boolean): Promise<void> {
    const { nowMs, log } = this.#ports
    const endMs = nowMs() + purgeTimes.maxArchiveWaitMs
    await this.#until('a restore point', () => isArchived() || nowMs() >= endMs)
    if (!isArchived())
      log(
        'warn',
        'the purge truncates log entries that no backup has; restore points will resume with a full backup',
        {},
      )
  }

  async #sleep(durationMs: number): Promise<void> {
    const { nowMs, nextTick } = this.#ports
    for (const endMs = nowMs() + durationMs; nowMs() < endMs; ) await nextTick()
  }

  async #until(waitsFor: string, isDone: () => boolean | Promise<boolean>): Promise<void> {
    const { nowMs, nextTick, log } = this.#ports
    for (let warnedMs = nowMs(); !(await isDone()); await nextTick()) {
      if (nowMs() - warnedMs < purgeTimes.warnEveryMs) continue
      warnedMs = nowMs()
      log('warn', 'erased data is still in the data folder; the purge is waiting', { waitsFor })
    }
  }
}

function covers(purged: PurgeRequests, requests: PurgeRequests): boolean {
  return Object.entries(requests).every(([group, request]) => request === purged[group])
}
