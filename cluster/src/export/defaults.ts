/** [XP16] Reads the recorded defaults of each actor type from a backup. */

import { recordedVersions, versionRecordPrefix } from '../app/calls/version-record.ts'
import type { Actor } from '../app/model/actors/definition.ts'
import type { VersionDefaults } from '../app/model/actors/earlier-defaults.ts'
import { initialStateKey } from '../app/model/actors/initial-state.ts'
import { keyspace } from '../app/model/actors/keys.ts'
import type { GroupStates } from '../backup/group-states.ts'
import { rowsUnder, valueIn } from './rows.ts'

export function recordedDefaults(
  copies: GroupStates,
  actors: readonly Actor[] = [],
): Record<string, readonly VersionDefaults[]> {
  return Object.fromEntries(
    Array.from(rowsUnder(copies, keyspace, initialStateKey('')), ([type, initialState]) => [
      type,
      recordedVersions(
        initialState,
        valueIn(copies, keyspace, versionRecordPrefix + type) ?? null,
        actors.find(actor => actor.type === type),
      ),
    ]),
  )
}
