/** Access to the intact entries of a corrupt state file (DF50 to DF53). */

/** `from` is included and `to` is excluded. Without `to`, the range has no upper bound. */
export interface LostRange {
  readonly from: string
  readonly to: string | undefined
}

export interface DamageReport {
  /** In ascending order. */
  readonly lost: readonly LostRange[]
  /** Whether all other entries are known to belong to one commit. If false, any of them may be stale. */
  readonly isVerified: boolean
}

export interface IntactEntries {
  readonly keys: readonly string[]
  readonly values: readonly Uint8Array[]
  /** The `from` of the following read. Undefined at the end. */
  readonly next: string | undefined
}

export interface DamageScan {
  readonly fileBytes: number
  readonly scannedBytes: number
  /** Does a bounded amount of work. Returns the report once the scan is complete. */
  step(): DamageReport | undefined
  /** Needs a complete scan. Reads whole blocks up to about `maxBytes`, in key order, and skips the lost ranges. */
  read(from: string, maxBytes: number): IntactEntries
  close(): void
}
