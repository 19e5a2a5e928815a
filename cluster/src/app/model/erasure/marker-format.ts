/** [ER9] The stored form of an erasure in progress: one row within its tenant. */
import { actorIn } from '../actors/keys.ts'

/** `cancelling`: nothing was deleted yet. `emptied`: a batch has deleted the last rows, and only the check is left (ER4). */
export type ErasurePhase = 'cancelling' | 'deleting' | 'emptied'

export type ErasureRow = {
  readonly state: {
    /** [ER10] Distinguishes successive erasures of a tenant. */
    readonly id: string
    readonly phase: ErasurePhase
    readonly cancelSagas: boolean
    /** [ER12] Empty if the writer did not know it. */
    readonly clusterId: string
    readonly resumptions: number
  }
  /** When a member takes over, by the clock of the group. */
  readonly timers: { readonly resume: number }
}

const erasureType = '#erasure'

export function erasureKey(prefix: string): string {
  return prefix + erasureType
}

export function isErasureKey(row: string): boolean {
  return row.endsWith(erasureType) && actorIn(row)?.type === erasureType
}
