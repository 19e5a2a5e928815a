/** [DF61, DF62] Decides when a state file returns its free pages to the file system, and paces the writer's steps. */
import type { Activities, WorkPriority } from '../../budget/activities.ts'
import { lowDiskBytes } from '../../storage/disk-space.ts'
import type { StoreSpace } from '../../storage/storage.ts'
import type { WriterRequest, WriterResponse } from '../writer-protocol.ts'

export interface CompactedFile {
  space(): StoreSpace
  /** No transaction is open or waits for space. */
  isIdle(): boolean
  hasSnapshots(): boolean
  send(request: WriterRequest, succeeded?: (response: WriterResponse) => void): void
  /** Replaces the file by its complete copy. Returns whether that has happened. */
  replace(): boolean
}

interface Purge {
  phase: 'requested' | 'fences' | 'copy'
}

const mb = 2 ** 20
const activity = 'compaction'
const maxStepBytes = 4 * mb
const minStepBytes = 128 << 10
/** After a step that has failed for lack of space, or a copy that was discarded. */
const backoffTicks = 10

export class Compaction {
  /** [DF25] Free pages may hold deleted values. */
  isUrgent: boolean
  readonly #file: CompactedFile
  readonly #activities: Activities
  readonly #minBytes: number
  #isInPlace: boolean
  #run: { doneBytes: number; priority: WorkPriority; isCopy: boolean } | undefined
  /** [PG6] SQLite leaves old cells in the unused parts of its pages, so a purge ends with a copy of the file. */
  #purge: Purge | undefined
  #isStepping = false
  #waitTicks = 0

  constructor(file: CompactedFile, activities: Activities, isInPlace: boolean, minBytes: number) {
    this.#file = file
    this.#activities = activities
    this.#isInPlace = isInPlace
    this.#minBytes = minBytes
    // The last process may have left unzeroed pages.
    this.isUrgent = isInPlace && file.space().spareBytes >= minStepBytes
  }

  get isPurging(): boolean {
    return this.#purge !== undefined
  }

  /** The purge starts with the next tick. */
  purge(): void {
    this.#purge = { phase: 'requested' }
  }

  tick(): void {
    if (this.#waitTicks > 0) this.#waitTicks--
    this.advance()
  }

  advance(): void {
    if (this.#isStepping || this.#waitTicks > 0 || !this.#file.isIdle()) return
    const isTruncationDue = this.#isInPlace && this.#isDue()
    if (this.#purge !== undefined && this.#purge.phase !== 'copy' && !isTruncationDue) {
      this.#renewFences(this.#purge)
      return
    }
    if (this.#run === undefined || this.#run.doneBytes === 0) {
      if (!this.#isDue() && !this.isPurging) {
        this.end()
        return
      }
      // A copy may use the reserve only if it frees space, and new data is rejected anyway.
      this.#run = {
        doneBytes: 0,
        priority: this.#activities.availableDiskBytes() > 0 || !this.#isDue() ? 'normal' : 'reclaim',
        isCopy: !isTruncationDue,
      }
    }
    if (this.#run.isCopy) this.#copy(this.#run)
    else this.#truncate(this.#run)
  }

  end(failure?: string): void {
    if (this.#run !== undefined) this.#activities.release(activity, failure)
    if (failure !== undefined) this.#waitTicks = backoffTicks
    this.#run = undefined
  }

  #isDue(): boolean {
    const { usedBytes, spareBytes } = this.#file.space()
    if (this.isUrgent) return true
    if (!this.#isInPlace) return spareBytes >= Math.max(this.#minBytes, usedBytes / 4)
    // SQLite searches its list of free pages for each page that it truncates, so that list must stay short.
    if (spareBytes >= Math.max(this.#minBytes, Math.min(usedBytes / 8, 64 * mb))) return true
    return spareBytes >= mb && this.#activities.availableDiskBytes() < lowDiskBytes
  }

  #renewFences(purge: Purge): void {
    this.end()
    const isFirst = purge.phase === 'requested'
    this.#step({ type: 'renewFences', maxBytes: maxStepBytes, isFirst }, ({ isComplete }) => {
      purge.phase = isComplete ? 'copy' : 'fences'
      this.advance()
    })
  }

  /** A snapshot would keep both the old pages and the moved ones. */
  #truncate(run: { doneBytes: number }): void {
    if (this.#file.hasSnapshots()) return
    const { spareBytes } = this.#file.space()
    const availableBytes = this.#activities.availableDiskBytes('reclaim')
    const maxBytes = Math.max(minStepBytes, Math.min(maxStepBytes, availableBytes / 8))
    this.#activities.progress(activity, {
      done: run.doneBytes,
      total: run.doneBytes + spareBytes,
      unit: 'bytes',
    })
    this.#step({ type: 'truncate', maxBytes }, () => {
      run.doneBytes += Math.min(maxBytes, spareBytes)
      if (this.#file.space().spareBytes > 0) this.advance()
      else this.#succeed()
    })
  }

  #copy(run: { doneBytes: number; readonly priority: WorkPriority }): void {
    const total = this.#file.space().usedBytes
    const diskBytes = Math.max(0, total - run.doneBytes) + maxStepBytes
    if (!this.#activities.reserve(activity, { diskBytes, priority: run.priority })) {
      if (run.doneBytes === 0) return
      this.#file.send({ type: 'discardCopy' })
      this.end('other work needs the disk space')
      return
    }
    this.#activities.progress(activity, { done: run.doneBytes, total, unit: 'bytes' })
    this.#step({ type: 'copy', maxBytes: maxStepBytes }, ({ doneBytes, isComplete }) => {
      run.doneBytes = doneBytes
      if (!isComplete) this.advance()
      else if (this.#file.isIdle() && !this.#file.hasSnapshots()) this.#install()
    })
  }

  #install(): void {
    if (!this.#file.replace()) {
      this.end('the disk is full, or another program has the file open')
      return
    }
    this.#isInPlace = true
    if (this.#purge?.phase === 'copy') this.#purge = undefined
    this.#succeed()
  }

  #step(request: WriterRequest, next: (result: NonNullable<WriterResponse['compacted']>) => void): void {
    this.#isStepping = true
    this.#file.send(request, ({ compacted }) => {
      this.#isStepping = false
      if (compacted === undefined) this.end('it lacks disk space or file descriptors')
      else next(compacted)
    })
  }

  #succeed(): void {
    this.isUrgent = false
    this.end()
  }
}
