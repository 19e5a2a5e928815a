/** Planted bugs of Viewstamped Replication that its suite must find. */
import type { AnyActorType } from '@synod/runtime/protocol'
import { logType, type Member, primaryType } from '../../../actors/src/vr/member.ts'
import type { ActorBugs } from './logs.ts'
import { bypassing, forgets, misbuilt, mishears } from './wrappers.ts'

type Bug = ActorBugs[string]

function only(name: string, bug: Bug): Bug {
  return type => (type.type === name ? bug(type) : type)
}

function overwriting(messageType: string, fields: object): Bug {
  return type =>
    mishears(type, message => (message.type === messageType ? { ...message, ...fields } : message))
}

function withSmallerQuorum(type: AnyActorType): AnyActorType {
  return misbuilt<{ member: Member }>(type, state => ({
    ...state,
    member: { ...state.member, quorum: Math.max(1, state.member.quorum - 1) },
  }))
}

export const vrBugs: ActorBugs = {
  viewNotSaved: only(logType, type => forgets(type, key => key === 'view')),
  entriesNotSaved: only(logType, type => forgets(type, key => key.startsWith('slot/'))),
  prepareOkBypassesGate: only(logType, type => bypassing(type, 'prepareOk')),
  /** Also a response that acknowledges entries. */
  commitOkBypassesGate: only(logType, type => bypassing(type, 'commitOk')),
  /** Like `follow`, it reports a new view, but other members rely on it. */
  doViewChangeBypassesGate: only(logType, type => bypassing(type, 'doViewChange')),
  commitQuorumOneShort: only(primaryType, withSmallerQuorum),
  viewQuorumOneShort: only(logType, withSmallerQuorum),
  /** A new primary always keeps its own log. */
  otherLogsIgnored: only(logType, overwriting('doViewChange', { lastNormal: 0, op: 0 })),
}
