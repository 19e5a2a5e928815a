/** What a backup from one data folder records about its gaps. */

/** [BU8] The origin of a backup that was taken from one data folder. */
export interface Salvage {
  readonly node: string
  /** The groups and quorum replica sets of which the node had no replica. */
  readonly missing: readonly string[]
  /** The keyspaces with keys in those. */
  readonly incompleteKeyspaces: readonly string[]
  /** The replicas that may not have caught up after the node lost its data. */
  readonly recovering: readonly string[]
  /** One sentence for each loss that damaged files have caused, or may have. Absent if there is none. */
  readonly damage?: readonly string[]
  /** Set if the folder was a copy that lacked the last writes of its original. */
  readonly warning?: string
}

interface Origin {
  readonly salvage?: Salvage
}

/** What a backup from one data folder lacks. */
export function salvageWarnings({ salvage }: Origin): readonly string[] {
  if (salvage === undefined) return []
  const { node, missing, incompleteKeyspaces, recovering, damage = [], warning } = salvage
  const warnings = [
    `this backup has only the data of ${node}: writes acknowledged without ${node} are missing`,
  ]
  if (missing.length > 0) {
    warnings.push(
      `${node} had no replica of ${missing.join(', ')}: their keys are missing ` +
        `(incomplete keyspaces: ${incompleteKeyspaces.join(', ') || 'none'})`,
    )
  }
  if (recovering.length > 0) {
    warnings.push(`${node} had lost its data and may not have recovered ${recovering.join(', ')}`)
  }
  return [...warnings, ...(warning === undefined ? [] : [warning]), ...damage]
}

/** The parts that a backup lacks. Empty if it has all data of the cluster that its node knew of. */
export function salvageGaps({ salvage }: Origin): readonly string[] {
  const { missing = [], recovering = [], damage } = salvage ?? {}
  return [...missing, ...recovering, ...(damage ? ['the damaged parts of its data folder'] : [])]
}
