/** [UQ9, UQ11] Tells the developer and the operator where the code of a process differs from the recorded constraints. */
import { constraintKeys, constraintMarkKeys, entriesOfRecord } from '@synod/actors'
import type { Warn } from '@synod/cluster/config/warnings.ts'
import { gauge, type Metric } from '@synod/cluster/node/metrics/metric.ts'
import type { Groups } from '../data/groups/groups.ts'
import type { Actor } from '../data/model/actors/definition.ts'
import {
  type Constraint,
  constraintsIn,
  describeMissing,
  missingConstraints,
  type StoredConstraint,
} from '../data/model/indexes/constraints.ts'
import { uniqueIndexesOf } from '../data/model/indexes/markers.ts'
import { equivalentIndex } from '../data/model/indexes/recorded-indexes.ts'

export function warnOfConstraints(entries: readonly StoredConstraint[], actor: Actor, warn: Warn): void {
  for (const entry of missingConstraints(entries, actor))
    warn('SYNOD_CONSTRAINT_MISSING', describeMissing(entry))
  for (const { type, index, rejectsOtherWriters, recorded } of entries) {
    if (type !== actor.type || !rejectsOtherWriters || recorded === undefined) continue
    if (uniqueIndexesOf(actor).includes(index) || equivalentIndex(actor, recorded) !== undefined) continue
    warn(
      'SYNOD_CONSTRAINT_UNDECLARED',
      `${type} no longer declares the unique index ${index}, but its constraint still applies. ` +
        `To allow duplicates: synod app drop-constraint ${type} ${index}`,
    )
  }
}

/** By the replicas of this process. Each member reports the marks of its own groups. */
export function pendingConstraints(groups: Groups): Constraint[] {
  const record = localRecord(groups)
  if (record === undefined) return []
  return constraintsIn(record, localValues(groups, constraintMarkKeys)).filter(
    ({ state }) => state === 'pending',
  )
}

export function missingConstraintMetric(groups: Groups, actors: Iterable<Actor>): Metric {
  const entries = entriesOfRecord<StoredConstraint>(localRecord(groups))
  const samples = Array.from(actors, actor => ({
    labels: { type: actor.type },
    value: missingConstraints(entries, actor).length,
  }))
  return gauge(
    'synod_app_constraints_missing',
    'Recorded unique constraints that the code lacks, so that it cannot write the type',
    samples,
  )
}

/** All copies are the same, so one suffices. */
function localRecord(groups: Groups): unknown {
  const key = constraintKeys.find(copy => groups.of(copy).isHere)
  return key && groups.of(key).changeStream.stored(key)?.row
}

function localValues(groups: Groups, keys: readonly string[]): unknown[] {
  return keys.filter(key => groups.of(key).isHere).map(key => groups.of(key).changeStream.stored(key)?.row)
}
