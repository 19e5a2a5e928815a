/** [FU35] Decides whether the runs that a full node has already stored may continue. Pure. */
import type { CapacityReport } from '../gossip/messages.ts'
import { storageGrowth } from './growth.ts'
import { hasHeapForResults, rejectsNone } from './policy.ts'

/** How much the state may grow: by half of the margin above the disk reserve (FU6), and by far less within the reserve. */
const allowedBytes = { margin: 32 << 20, reserve: 4 << 20 } as const

export class BacklogAllowance {
  #refuses: number = rejectsNone
  #maxStateBytes = Number.POSITIVE_INFINITY

  /** Call it with each new report of the node. */
  permits({ heap, disk, refuses, lacks }: Omit<CapacityReport, 'runsBacklog'>, dirtyBytes: number): boolean {
    const stateBytes = disk.state.usedBytes
    const before = this.#refuses
    this.#refuses = refuses
    if (refuses === rejectsNone) return true
    if (refuses !== before) {
      // The dirty rows were accepted before the shortage, and reach the state files later.
      const allowed = refuses === storageGrowth.change ? allowedBytes.reserve : allowedBytes.margin
      this.#maxStateBytes = stateBytes + dirtyBytes + allowed
    }
    if (lacks === 'disk' && stateBytes > this.#maxStateBytes) return false
    // Even commits that store no more data fill the log, until a checkpoint truncates it.
    return hasHeapForResults(heap) && disk.freeBytes >= disk.untouchedBytes / 2
  }
}
