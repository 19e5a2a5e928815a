/**
 * The disk and heap budget of a process's background work. Limits and time are inputs. A paused activity holds no
 * reservation, so activities cannot deadlock. Reservations end with their owner, because a restarted actor has forgotten them.
 */
import type {
  Activities,
  ActivityPause,
  ActivityProgress,
  ActivityStatus,
  ResourceNeed,
  WorkPriority,
} from './activities.ts'

/** A missing limit is infinite. */
export interface BudgetPorts {
  /** For all activities together. */
  readonly heapBytes?: () => number
  /** The free space less the reserve that this priority must leave. Called for each reservation of disk space. */
  readonly diskBytes?: (priority: WorkPriority) => number
  readonly nowMs?: () => number
  readonly onProgress?: (activity: ActivityStatus) => void
  readonly onEnd?: (activity: ActivityStatus, failure: string | undefined) => void
}

type Shortage = Omit<ActivityPause, 'forMs'>

interface Entry {
  readonly owner: string
  readonly name: string
  readonly startedMs: number
  need: Required<ResourceNeed>
  requestedMs: number
  progress: ActivityProgress | null
  /** `ticket` orders the paused activities. */
  pause: { readonly shortage: Shortage; readonly sinceMs: number; readonly ticket: number } | undefined
}

const ranks: Readonly<Record<WorkPriority, number>> = { reclaim: 2, recovery: 1, normal: 0 }
const noNeed: Required<ResourceNeed> = { diskBytes: 0, heapBytes: 0, priority: 'normal' }
/** A paused activity that has not retried for this long loses its place, so that it cannot block the others. */
const claimExpiryMs = 5_000

export class Budget {
  readonly #ports: BudgetPorts
  #entries: Entry[] = []
  #lastTicket = 0

  constructor(ports: BudgetPorts = {}) {
    this.#ports = ports
  }

  /** Results for the same owner are interchangeable. */
  of(owner: string): Activities {
    return {
      reserve: (name, need) => this.#reserve(this.#entry(owner, name), { ...noNeed, ...need }),
      progress: (name, progress) => {
        const entry = this.#entry(owner, name)
        entry.progress = progress
        this.#ports.onProgress?.(this.#status(entry))
      },
      pause: name => {
        const entry = this.#entry(owner, name)
        entry.need = noNeed
        this.#setShortage(entry, { lacks: 'disk', neededBytes: 0, availableBytes: 0 })
      },
      release: (name, failure) => this.#end(this.#find(owner, name), failure),
      releaseAll: () => {
        for (const entry of this.#entries) if (entry.owner === owner) this.#end(entry, 'interrupted')
      },
      availableDiskBytes: (priority = 'normal') => {
        const running = this.#entries.filter(({ pause }) => pause === undefined)
        return Math.max(0, this.#diskBytes(priority) - total(running, 'diskBytes'))
      },
    }
  }

  /** Oldest first. */
  activities(): ActivityStatus[] {
    return this.#entries.map(entry => this.#status(entry))
  }

  #reserve(entry: Entry, need: Required<ResourceNeed>): boolean {
    const heldHeapBytes = entry.pause === undefined ? entry.need.heapBytes : 0
    entry.need = need
    entry.requestedMs = this.#nowMs()
    const shortage =
      (need.diskBytes > 0 ? this.#diskShortage(entry) : undefined) ??
      (need.heapBytes > heldHeapBytes ? this.#heapShortage(entry) : undefined)
    this.#setShortage(entry, shortage)
    return shortage === undefined
  }

  #setShortage(entry: Entry, shortage: Shortage | undefined): void {
    entry.pause = shortage && {
      ...(entry.pause ?? { sinceMs: this.#nowMs(), ticket: ++this.#lastTicket }),
      shortage,
    }
  }

  /** Paused activities count if they can ever fit, so that small activities do not starve a large one. */
  #diskShortage(entry: Entry): Shortage | undefined {
    const { diskBytes: neededBytes, priority } = entry.need
    const ahead = this.#ahead(entry).filter(({ pause, need }) => {
      if (pause === undefined) return true
      // Activities of equal priority would otherwise pause each other halfway.
      if (entry.pause === undefined && entry.progress !== null && need.priority === priority) return false
      return need.diskBytes <= this.#diskBytes(need.priority)
    })
    const availableBytes = this.#diskBytes(priority) - total(ahead, 'diskBytes')
    return neededBytes <= availableBytes ? undefined : { lacks: 'disk', neededBytes, availableBytes }
  }

  /**
   * Any size is granted while the others are below the limit, because an item that exceeds the budget must still run.
   * Lower priorities do not count: a timer that holds heap may be waiting for a checkpoint.
   */
  #heapShortage(entry: Entry): Shortage | undefined {
    const ahead = this.#ahead(entry).filter(
      ({ pause, need }) =>
        pause?.shortage.lacks !== 'disk' && ranks[need.priority] >= ranks[entry.need.priority],
    )
    const reservedBytes = total(ahead, 'heapBytes')
    if (reservedBytes === 0 || reservedBytes < (this.#ports.heapBytes?.() ?? Number.POSITIVE_INFINITY))
      return undefined
    return { lacks: 'heap', neededBytes: entry.need.heapBytes, availableBytes: 0 }
  }

  /** The running activities, and the paused ones that precede this one. */
  #ahead(entry: Entry): Entry[] {
    const ticket = entry.pause?.ticket ?? Number.POSITIVE_INFINITY
    return this.#entries.filter(other => {
      if (other === entry) return false
      if (other.pause === undefined) return true
      if (entry.requestedMs - other.requestedMs > claimExpiryMs) return false
      const higherBy = ranks[other.need.priority] - ranks[entry.need.priority]
      return higherBy > 0 || (higherBy === 0 && other.pause.ticket < ticket)
    })
  }

  #find(owner: string, name: string): Entry | undefined {
    return this.#entries.find(entry => entry.owner === owner && entry.name === name)
  }

  #entry(owner: string, name: string): Entry {
    const found = this.#find(owner, name)
    if (found !== undefined) return found
    const startedMs = this.#nowMs()
    const entry: Entry = {
      owner,
      name,
      startedMs,
      need: noNeed,
      requestedMs: startedMs,
      progress: null,
      pause: undefined,
    }
    this.#entries.push(entry)
    return entry
  }

  #end(entry: Entry | undefined, failure: string | undefined): void {
    if (entry === undefined) return
    this.#entries = this.#entries.filter(other => other !== entry)
    this.#ports.onEnd?.(this.#status(entry), failure)
  }

  #status({ name, owner, startedMs, need, progress, pause }: Entry): ActivityStatus {
    const nowMs = this.#nowMs()
    const { diskBytes, heapBytes } = pause === undefined ? need : noNeed
    const paused =
      pause === undefined ? null : { ...pause.shortage, forMs: Math.round(nowMs - pause.sinceMs) }
    return { name, owner, elapsedMs: Math.round(nowMs - startedMs), diskBytes, heapBytes, progress, paused }
  }

  #diskBytes(priority: WorkPriority): number {
    return this.#ports.diskBytes?.(priority) ?? Number.POSITIVE_INFINITY
  }

  #nowMs(): number {
    return this.#ports.nowMs?.() ?? 0
  }
}

/** The activities of the actor that has these state files. Under a host without a budget, they never pause. */
export function activitiesOf(
  files: { readonly activities?: Activities | undefined } | undefined,
): Activities {
  return files?.activities ?? new Budget().of('')
}

function total(entries: readonly Entry[], resource: 'diskBytes' | 'heapBytes'): number {
  return entries.reduce((sum, { need }) => sum + need[resource], 0)
}
