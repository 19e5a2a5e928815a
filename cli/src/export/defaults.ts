/** Reads the recorded defaults of each actor type from a backup. */

import type { GroupStates } from '@synod/cluster/backup/group-states.ts'
import { recordedVersions, versionRecordPrefix } from '@synod/library/data/calls/version-record.ts'
import type { Actor } from '@synod/library/data/model/actors/definition.ts'
import type { VersionDefaults } from '@synod/library/data/model/actors/earlier-defaults.ts'
import { initialStateKey } from '@synod/library/data/model/actors/initial-state.ts'
import { keyspace } from '@synod/library/data/model/actors/keys.ts'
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
