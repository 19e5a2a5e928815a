/** The gossip poll and its response. Their names and the order of their fields are a released wire format. */
import { oldestClusterVersion, type StoreSpace } from '@synod/runtime/host'

export const gossipPoll = { type: 'fullness' } as const

export type GossipReport = CapacityReport & {
  /** The cluster version, under its transmitted name. */
  readonly level: VersionReport
  /** [PG3] The latest purge request of each local replica that has one. */
  readonly purges?: Readonly<Record<string, number>>
  /** The ID of the process as a writer of its bucket, and the restore points that its folder records. */
  readonly backupCheck?: {
    readonly writer: string
    readonly marks: readonly { readonly writer: string; readonly serial: number }[]
  }
}

export interface CapacityReport {
  readonly heap: HeapUse
  readonly disk: DiskUse
  /** The lowest `storageGrowth` that the node rejects. */
  readonly refuses: number
  readonly lacks: 'heap' | 'disk' | null
  /** Whether stored runs may continue on this node (FU35). */
  readonly runsBacklog: boolean
}

/** The live data in the heap, and the heap's limit. */
export interface HeapUse {
  readonly usedBytes: number
  readonly limitBytes: number
  /** The part of `usedBytes` that is cached and dirty rows, or waiting calls. */
  readonly bufferBytes: number
}

export interface DiskUse {
  /** Free space on the data folder's file system. */
  readonly freeBytes: number
  /** With less free space than this, no rows are accepted. */
  readonly lowBytes: number
  /** With less free space than this, only deletions and a limited amount of work on stored runs are accepted. */
  readonly untouchedBytes: number
  /** The size of the state files. */
  readonly state: StoreSpace
}

export interface VersionReport {
  readonly release: string
  /** The newest cluster version that the release supports. */
  readonly knows: number
  readonly stored: number
  readonly written: number
  /** [LV6] The node started with an empty folder, so its version may not be that of the cluster. */
  readonly isNew: boolean
  readonly identity?: ClusterId
  /** [LV8] Reported by the first member during bootstrap. */
  readonly proposedId?: string
  /** Changes when the node loses its durable state. */
  readonly incarnation?: string
  /** The epoch of the stored shard map. */
  readonly map?: number
  /** [LV20] The node has recently served a client that finalizing the upgrade would stop. */
  readonly hasOlderClient?: true
}

/** [LV6] Whether the node has the version of its cluster. */
export function hasVersion({ isNew, stored }: VersionReport): boolean {
  return stored >= oldestClusterVersion && !isNew
}

/** `isNamed`: the running cluster generated the ID; it did not come from a restore. */
export type ClusterId = { readonly id: string; readonly isNamed?: true }
