/**
 * [RM10] How `apply` differs for the log entries of earlier releases. A batch names its rules by the cluster version that
 * wrote it, or by 0 if it predates cluster versions. The entries cannot be converted: a member alone does not know which
 * of them were chosen, and the restore points of a backup are logs too.
 */
export type OldRules = ReturnType<typeof flagsOf>

/** All flags are false from these rules on. */
const firstCurrentRules = 8

function flagsOf(rules: number) {
  return {
    /** [TX25, EO6] Results and records have no size limit, and records use no capacity. */
    hasNoLimits: rules < 1,
    /** [EO8] A record does not store the position of its coordinating key. */
    omitsKeyPositions: rules < 2,
    /** [TX37] A refusal is recorded in any epoch. */
    refusesInAnyEpoch: rules < 2,
    /** [EO6] The capacity for records is 1 GiB, because they were held in memory. */
    hasSmallCapacity: rules < 3,
    /** [EO6] Under pressure, a record with its own retention can be removed after an hour. */
    shortensRetention: rules >= 1 && rules < 3,
    /** [EO9] A result never expires before its record. */
    keepsLargeResults: rules < 3,
    /** [EO10] The record of a closed attempt does not have the retention of its request. */
    ignoresAbortRetention: rules < 3,
    /** [PG1, PG2] Neither erasures nor the sources of responses are recorded. */
    ignoresErasures: rules < 5,
    /** [TX55] A write does not open the window of labels. */
    opensNoWindow: rules < 6,
    /** [TX62] A write to or from a placeholder keeps its labels. */
    trustsPlaceholderLabels: rules < 7,
    /** [EO6] The capacity for records is 20 GiB, because keys were kept for a day. */
    hasCapacityForADay: rules < 8,
  } as const
}

const flags: readonly OldRules[] = Array.from({ length: firstCurrentRules + 1 }, (_, rules) => flagsOf(rules))

export function oldRules(rules: number): OldRules {
  return flags[Math.min(rules, firstCurrentRules)] as OldRules
}
