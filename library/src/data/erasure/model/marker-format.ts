/** [ER9] The stored form of an erasure in progress: one row within its tenant. */
import { actorIn } from '../../model/actors/keys.ts'

/**
 * `cancelling`: nothing was deleted yet. `emptied`: a batch has deleted the last rows, and only the check is left (ER4).
 * `delivering`: a member waits for a feed (CF10), so this phase occurs only from cluster version 8.
 */
export type ErasurePhase = 'cancelling' | 'deleting' | 'emptied' | 'delivering'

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

const noticePattern = /^[0-9a-f]{8}~#purge\./

/** [PG8] A purge notice is an `emptied` marker that has the placement of its tenant, but not its name. */
export function purgeNoticeKey(placement: number, id: string): string {
  return erasureKey(`${placement.toString(16).padStart(8, '0')}~#purge.${id}/`)
}

export function isPurgeNotice(markerKey: string): boolean {
  return noticePattern.test(markerKey)
}

export function isErasureKey(row: string): boolean {
  return row.endsWith(erasureType) && actorIn(row)?.type === erasureType
}
