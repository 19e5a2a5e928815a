/** Creation and removal of groups in a running cluster (../replica/SPEC.md, RP17 and RP18). */
import type { GroupConfig } from './group.ts'

/** Directory → each member of a new group, until the group responds. */
export interface GroupBegins {
  readonly type: 'replica.begins'
  readonly group: GroupConfig
}
/** A dynamic group's replica → the local session, periodically. The session responds only if the group has ended. */
export interface HasGroupEnded {
  readonly type: 'hasGroupEnded'
  readonly group: string
  /** See `GroupConfig`. */
  readonly since: number
}
export interface GroupEnds {
  readonly type: 'replica.ends'
}
