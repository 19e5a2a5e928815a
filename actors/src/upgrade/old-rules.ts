/**
 * [RM10] How `apply` differs for the log entries of earlier releases. A batch names the cluster version that
 * wrote it, or 0 if it predates cluster versions. The entries cannot be converted: a member alone does not know which
 * of them were chosen, and the restore points of a backup are logs too.
 */
export type OldRules = ReturnType<typeof flagsOf>

/** All flags are false from this cluster version on. */
const firstCurrentVersion = 9

function flagsOf(version: number) {
  return {
    /** [TX25, EO6] Results and records have no size limit, and records use no capacity. */
    hasNoLimits: version < 1,
    /** [EO8] A record does not store the position of its coordinating key. */
    omitsKeyPositions: version < 2,
    /** [TX37] A refusal is recorded in any epoch. */
    refusesInAnyEpoch: version < 2,
    /** [EO6] The capacity for records is 1 GiB, because they were held in memory. */
    hasSmallCapacity: version < 3,
    /** [EO6] Under pressure, a record with its own retention can be removed after an hour. */
    shortensRetention: version >= 1 && version < 3,
    /** [EO9] A result never expires before its record. */
    keepsLargeResults: version < 3,
    /** [EO10] The record of a closed attempt does not have the retention of its request. */
    ignoresAbortRetention: version < 3,
    /** [PG1, PG2] Neither erasures nor the sources of responses are recorded. */
    ignoresErasures: version < 5,
    /** [TX55] A write does not open the window of labels. */
    opensNoWindow: version < 6,
    /** [TX62] A write to or from a placeholder keeps its labels. */
    trustsPlaceholderLabels: version < 7,
    /** [EO6] The capacity for records is 20 GiB, because keys were kept for a day. */
    hasCapacityForADay: version < 8,
    /** [TX84] A row whose state is a text does not equal its tree. */
    comparesStoredForms: version < 9,
  } as const
}

const flags: readonly OldRules[] = Array.from({ length: firstCurrentVersion + 1 }, (_, version) =>
  flagsOf(version),
)

export function oldRules(version: number): OldRules {
  return flags[Math.min(version, firstCurrentVersion)] as OldRules
}
