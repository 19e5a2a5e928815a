/** What a member knows about the processes that run work, from their announcements. Pure: the time is a parameter. */
import { type WorkerStatus, workerRetentionMs } from '@synod/cluster/node/admin/worker-messages.ts'
import { presenceMs } from '../../data/groups/ready-work.ts'
import type { WorkQuery } from '../../data/groups/remote/client-protocol.ts'

export const directoryLimits = { bytes: 4 << 20, types: 10_000 } as const
/** Estimates of the heap size, without the text. */
const overheadBytes = { worker: 1_500, type: 80 } as const

interface Entry {
  readonly worker: Omit<WorkerStatus, 'silentMs' | 'isGone'>
  readonly seenMs: number
  /** The worker has gone once it has been silent for this long. */
  readonly timeoutMs: number
  readonly bytes: number
}

export class WorkerDirectory {
  /** By ID, the least recently seen first. */
  readonly #entries = new Map<string, Entry>()
  /** By type: until when it has a worker. It is separate, so that an evicted entry causes no warning. */
  readonly #servedUntil = new Map<string, number>()
  #bytes = 0

  record({ announcement }: WorkQuery, nowMs: number): void {
    if (announcement === undefined) return
    const { leaseMs, ...worker } = announcement
    // A worker may block its event loop for as long as its leases last.
    const timeoutMs = Math.max(presenceMs, leaseMs)
    for (const { type } of worker.types) this.#serve(type, nowMs + timeoutMs)
    this.#put(worker, timeoutMs, nowMs)
  }

  hasWorker(type: string, nowMs: number): boolean {
    // Beyond the limit, a type may have a worker that was not recorded.
    const untilMs = this.#servedUntil.get(type)
    return untilMs === undefined ? this.#servedUntil.size >= directoryLimits.types : nowMs < untilMs
  }

  list(nowMs: number): WorkerStatus[] {
    return Array.from(this.#entries.values(), ({ worker, seenMs, timeoutMs }) => ({
      ...worker,
      silentMs: Math.round(nowMs - seenMs),
      isGone: nowMs >= seenMs + timeoutMs,
    }))
  }

  expire(nowMs: number): void {
    for (const [type, untilMs] of this.#servedUntil) if (untilMs <= nowMs) this.#servedUntil.delete(type)
    for (const [id, { seenMs }] of this.#entries) if (nowMs >= seenMs + workerRetentionMs) this.#delete(id)
  }

  #serve(type: string, untilMs: number): void {
    const known = this.#servedUntil.get(type)
    if (known !== undefined || this.#servedUntil.size < directoryLimits.types)
      this.#servedUntil.set(type, Math.max(known ?? untilMs, untilMs))
  }

  #put(worker: Entry['worker'], timeoutMs: number, seenMs: number): void {
    const bytes = worker.types.reduce<number>(
      (sum, { type }) => sum + overheadBytes.type + 2 * type.length,
      overheadBytes.worker,
    )
    this.#delete(worker.id)
    if (bytes > directoryLimits.bytes) return
    this.#entries.set(worker.id, { worker, seenMs, timeoutMs, bytes })
    this.#bytes += bytes
    for (const id of this.#entries.keys()) {
      if (this.#bytes <= directoryLimits.bytes) return
      this.#delete(id)
    }
  }

  #delete(id: string): void {
    this.#bytes -= this.#entries.get(id)?.bytes ?? 0
    this.#entries.delete(id)
  }
}
