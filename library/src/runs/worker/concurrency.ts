/** [SG9] Limits how many tasks of a kind a process runs at once. Waiting workers are admitted in order. */

import { getOrCreate } from '@synod/runtime/protocol'
import { type HeapAllowance, smallRowBytes } from '../../data/budget/heap-allowance.ts'
import { Overcommit } from '../../data/budget/overcommit.ts'
import { Semaphore, type Waiter } from '../../data/budget/semaphore.ts'
import type { Environment } from '../../data/model/environment.ts'
import { type Saga, workOf } from '../journal/definition.ts'
import type { StepSpec, Task } from '../journal/journal.ts'
import { laneName } from '../journal/lanes.ts'

export interface Pool {
  readonly name: string
  readonly size: number
  /** Its holders have reserved their heap in another pool. */
  readonly isWeightless?: boolean
}

export interface SlotHolder {
  /** The heap size of the run's arguments and results. */
  readonly payloadBytes: number
  /** A slot was handed to this holder. */
  wake(): void
}

interface Slots {
  readonly isWeightless: boolean
  size: number
  /** Its weights are heap bytes. */
  readonly semaphore: Semaphore<SlotHolder>
  /** The expected heap size of a result. */
  resultBytes: number
  /** With the bytes that each has reserved. */
  readonly holders: Map<SlotHolder, number>
  readonly queue: Map<SlotHolder, Waiter<SlotHolder>>
}

/** [SG31] Limits the runs that wait in memory for one step, such as those with an expired lease. */
export const queueLimits = { runs: 5_000 }

const defaultConcurrency = 1_000
const resultDecay = 0.9
const growthTolerance = 1.5

export class ConcurrencyLimiter {
  readonly #pools = new Map<string, Slots>()
  /** By group. */
  readonly #backlogs = new Map<string, readonly string[]>()
  readonly #listeners = new Set<() => void>()
  readonly #allowance: HeapAllowance
  readonly #overcommit: Overcommit

  constructor(allowance: HeapAllowance, environment: Pick<Environment, 'nowMs' | 'schedule'>) {
    this.#overcommit = new Overcommit(environment, bytes => this.#admitMore(bytes))
    this.#allowance = allowance
  }

  /** Large runs that wait for memory leave the other slots to small ones. */
  freeSlots({ name, size }: Pool): number {
    const slots = this.#pools.get(name)
    return Math.max(0, size - (slots?.holders.size ?? 0) - (slots?.queue.size ?? 0))
  }

  /** For a run that has not waited in its lane. */
  hasFreeSlot(pool: Pool): boolean {
    const slots = this.#pools.get(pool.name)
    return (slots?.holders.size ?? 0) < pool.size && !slots?.queue.size && !this.hasBacklog(pool)
  }

  /** Whether `acquire` would give a slot to a small job at once, without reserving memory for its result. */
  fitsAtOnce(pool: Pool): boolean {
    return this.hasFreeSlot(pool) && (this.#pools.get(pool.name)?.resultBytes ?? 0) <= smallRowBytes
  }

  /** Passes a slot on, if `from` still has it. */
  transfer({ name }: Pool, from: SlotHolder, to: SlotHolder): void {
    const holders = this.#pools.get(name)?.holders
    const bytes = holders?.get(from)
    if (holders?.delete(from)) holders.set(to, bytes as number)
  }

  /** [SG43] New runs must not overtake the backlog of their lane. */
  hasBacklog({ name }: Pool): boolean {
    for (const lanes of this.#backlogs.values()) if (lanes.includes(name)) return true
    return false
  }

  setBacklog(group: string, lanes: readonly string[]): void {
    if (lanes.length === 0) this.#backlogs.delete(group)
    else this.#backlogs.set(group, lanes)
  }

  /** Returns the function that unsubscribes. */
  onFreeSlot(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  /** Whether the holder is queued, and the queue exceeds its limit. */
  isOverflow(name: string, holder: SlotHolder): boolean {
    const queue = this.#pools.get(name)?.queue
    return queue !== undefined && queue.size > queueLimits.runs && queue.has(holder)
  }

  /** Returns whether the holder has a slot. If not, it is queued until it is woken or calls `release`. Idempotent. */
  acquire(pool: Pool, holder: SlotHolder): boolean {
    const slots = this.#pools.get(pool.name) ?? this.#addPool(pool)
    const { holders, queue, semaphore } = slots
    slots.size = pool.size
    if (holders.has(holder)) return true
    const bytes = weightOf(slots, holder)
    // A small run may overtake large ones that only wait for memory.
    if ((queue.size === 0 || bytes === 0) && this.#mayStart(slots, bytes)) {
      semaphore.cancel(queue.get(holder))
      semaphore.acquire(bytes)
      this.#hold(slots, holder, bytes)
    } else if (!queue.has(holder)) queue.set(holder, semaphore.enqueue(holder))
    return holders.has(holder)
  }

  #addPool({ name, size, isWeightless = false }: Pool): Slots {
    const semaphore = new Semaphore<SlotHolder>({
      weightOf: holder => weightOf(slots, holder),
      fits: bytes => this.#mayStart(slots, bytes),
      onAdmitted: (holder, bytes) => {
        this.#hold(slots, holder, bytes)
        holder.wake()
      },
    })
    const slots: Slots = {
      isWeightless,
      size,
      semaphore,
      holders: new Map(),
      queue: new Map(),
      resultBytes: 0,
    }
    this.#pools.set(name, slots)
    return slots
  }

  /** Later tasks of the pool reserve for a result like the recent ones. */
  recordResult({ name }: Pool, bytes: number): void {
    const slots = this.#pools.get(name)
    if (slots !== undefined) slots.resultBytes = Math.max(bytes, Math.floor(slots.resultBytes * resultDecay))
  }

  /**
   * Returns whether the holder has reserved enough for its current size. The number of a workflow's parallel calls is unknown
   * when it is claimed. `isUrgent`: it cannot give up its slot.
   */
  grow({ name }: Pool, holder: SlotHolder, isUrgent: boolean): boolean {
    const slots = this.#pools.get(name)
    const reserved = slots?.holders.get(holder)
    if (slots === undefined || reserved === undefined) return false
    const needed = 2 * holder.payloadBytes
    if (needed <= reserved * growthTolerance) return true
    const bytes = needed - reserved
    if (
      slots.semaphore.weight > reserved &&
      !this.#fits(slots, bytes) &&
      !(isUrgent && this.#allowance.canOvercommit)
    )
      return false
    this.#allowance.add(bytes)
    slots.semaphore.weight += bytes
    slots.holders.set(holder, needed)
    return true
  }

  /** Gives up a slot, or a position in the queue. */
  release(name: string, holder: SlotHolder): void {
    const slots = this.#pools.get(name)
    if (slots === undefined) return
    const { holders, queue, semaphore } = slots
    const bytes = holders.get(holder)
    semaphore.cancel(queue.get(holder))
    queue.delete(holder)
    holders.delete(holder)
    if (bytes === undefined) semaphore.admit()
    else if (bytes === 0) semaphore.release(0)
    else
      this.#allowance.remove(bytes, () => {
        // The other pools go first, so that a busy one cannot keep the shared memory to itself.
        for (const other of this.#pools.values()) if (other !== slots) other.semaphore.admit()
        semaphore.release(bytes)
      })
    for (const listener of this.#listeners) listener()
  }

  /** Divides overcommitted memory among the pools that wait for memory, and not for a slot. */
  #admitMore(bytes: number): boolean {
    const waiting = [...this.#pools.values()].filter(
      slots => slots.queue.size > 0 && slots.holders.size < slots.size,
    )
    for (const slots of waiting) {
      const { semaphore } = slots
      const targetBytes = semaphore.weight + bytes / waiting.length
      semaphore.admit(
        next => semaphore.weight < targetBytes && this.#mayStart(slots, next, this.#allowance.canOvercommit),
      )
    }
    return waiting.length > 0
  }

  #fits({ semaphore }: Slots, bytes: number): boolean {
    return semaphore.weight < this.#allowance.freeBytes && this.#allowance.fits(bytes)
  }

  #mayStart(slots: Slots, bytes: number, overcommits = false): boolean {
    if (slots.holders.size >= slots.size) return false
    // A step leaves as much memory as it uses, and can always serve one run, so a step that hangs blocks no other.
    if (bytes === 0 || slots.semaphore.weight === 0 || this.#fits(slots, bytes) || overcommits) return true
    this.#overcommit.request()
    return false
  }

  #hold({ queue, holders }: Slots, holder: SlotHolder, bytes: number): void {
    if (bytes > 0) this.#allowance.add(bytes)
    queue.delete(holder)
    holders.set(holder, bytes)
  }
}

/** A running step holds the journal, and a copy as its input. */
function weightOf({ isWeightless, resultBytes }: Slots, holder: SlotHolder): number {
  const payloadBytes = isWeightless ? 0 : holder.payloadBytes + resultBytes
  return payloadBytes > smallRowBytes ? 2 * payloadBytes : 0
}

/** @internal */
export function poolOf(runType: Saga, task: Task): Pool {
  const { type, specs, workflow } = runType
  const spec = (
    workflow === undefined ? specs.find(({ name }) => name === task.steps[0]) : specs[0]
  ) as StepSpec
  const own: Task = workflow === undefined ? task : { type: 'execute', steps: [spec.name] }
  const size = workOf(runType, own).concurrency ?? defaultConcurrency
  return { name: laneName(type, own.type, spec) ?? `${type} rollback ${spec.name}`, size }
}

const lanesByRun = new WeakMap<Saga, readonly Pool[]>()

/** [SG41] A pool has the name of its lane. */
export function lanesOf(runType: Saga): readonly Pool[] {
  return getOrCreate(lanesByRun, runType, () =>
    runType.specs.flatMap(spec =>
      (spec.undo === undefined ? (['execute'] as const) : (['execute', 'compensate'] as const))
        .filter(type => laneName(runType.type, type, spec) !== undefined)
        .map(type => poolOf(runType, { type, steps: [spec.name] })),
    ),
  )
}
