/** Groups that begin and end while the cluster serves (../replica/SPEC.md, RP17 and RP18). */
import type { GroupConfig } from './group.ts'

/** Directory → each member of a new group, until the group has answered. */
export interface GroupBegins {
  readonly type: 'replica.begins'
  readonly group: GroupConfig
}
/** A replica of such a group → the session of its node, now and then. Answered only if the group has ended. */
export interface HasGroupEnded {
  readonly type: 'hasGroupEnded'
  readonly group: string
  /** See `GroupConfig`. */
  readonly since: number
}
export interface GroupEnds {
  readonly type: 'replica.ends'
}
