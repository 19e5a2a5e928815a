/** Planted bugs that have no effect while disk space is unlimited. */
import { replicaType } from '@synod/actors'
import type { MemoryStateFiles } from '@synod/runtime/host'
import { activitiesOf } from '@synod/runtime/protocol'
import type { ReplicaState } from '../../../actors/src/replica/state.ts'
import type { ActorBugs } from './logs.ts'
import { misbuilt, mishears } from './wrappers.ts'

export const smallDiskBugs: ActorBugs = {
  /** Work continues although the budget has paused it. */
  reservationIgnored: type =>
    type.type !== replicaType
      ? type
      : misbuilt<ReplicaState>(type, state => {
          const files = state.files as MemoryStateFiles
          files.activities = { ...activitiesOf(files), reserve: () => true }
          return state
        }),
  /** A follower whose disk is full keeps storing and applying the log. */
  fullFollowerContinues: type =>
    mishears(type, message =>
      message.type === 'replica.diskLow' ? { ...message, isNeeded: true } : message,
    ),
}
