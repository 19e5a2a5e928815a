/** Planted bugs of successions (actors/src/replica/SPEC.md) that the suite `members` must find. */
import type { LogConfig } from '@synod/actors'
import { pointerRow } from '../../../actors/src/replica/state-pointer.ts'
import type { ActorBugs } from './logs.ts'
import { mishears, misled, savingWithoutGate } from './wrappers.ts'

function unborn(config: unknown): unknown {
  const { group, ...rest } = config as LogConfig
  return { ...rest, group: group && { ...group, born: {} } }
}

export const memberBugs: ActorBugs = {
  /** [RP14] The first member that has the state ends the former log for all. */
  endsTooEarly: type =>
    type.type === 'learner'
      ? mishears(type, message =>
          message.type === 'replica.succeeds' ? { ...message, isOver: true } : message,
        )
      : type,
  /** [RP73] Also the pointer of a snapshot or a reconfiguration. */
  pointerBypassesGate: type => (type.type === 'learner' ? savingWithoutGate(type, pointerRow) : type),
  /** [PX30] Nobody knows that the members of a new log have forgotten nothing of it. */
  bornForgotten: type =>
    ['acceptor', 'vr-log'].includes(type.type)
      ? misled(type, start => ({ ...start, config: unborn(start.config) }))
      : type,
  /** [PX30] A member that has lost its disk votes in a log as if it had just begun there. */
  amnesiaIgnored: type => misled(type, start => ({ ...start, amnesiac: false })),
}
