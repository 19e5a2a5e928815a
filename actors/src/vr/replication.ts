/** Viewstamped Replication as a log for replicated groups. Other folders import only this file. */
import type { MessageKind, Replication } from '../replicated/log.ts'
import { toLeadMessages, toLogMessages } from '../replicated/log-messages.ts'
import { vrLog } from './log.ts'
import { type LogState, storedValues } from './log-state.ts'
import type { LogMessage, PrimaryMessage } from './messages.ts'
import { vrPrimary } from './primary.ts'

const log = { reach: 'between nodes', about: 'log' } as const
const election = { reach: 'between nodes', about: 'election', term: 'view' } as const
const heartbeat = { reach: 'between nodes', about: 'heartbeat', term: 'view' } as const
const localElection = { ...election, reach: 'local' } as const

const toLog: Record<LogMessage['type'], MessageKind> = {
  ...toLogMessages,
  prepareOp: { ...log, slot: 'op', term: 'view' },
  commit: { ...heartbeat, slot: 'commit' },
  confirm: { ...heartbeat, about: 'read' },
  chosen: { ...log, reach: 'local', slot: 'commit', term: 'view' },
  startViewChange: election,
  doViewChange: election,
  startView: election,
  getState: { ...log, slot: 'from' },
  newState: { ...log, slot: 'from' },
  recovery: log,
  recoveryResponse: log,
  primaryStarted: localElection,
  abstain: { reach: 'local', about: 'election' },
  resign: localElection,
  takeOver: election,
}

const toPrimary: Record<PrimaryMessage['type'], MessageKind> = {
  ...toLeadMessages,
  flush: { ...log, reach: 'local' },
  prepareOk: { ...log, slot: 'op', term: 'view' },
  commitOk: { ...heartbeat, slot: 'op' },
  takeOver: election,
  lead: localElection,
  follow: localElection,
}

export const vr: Replication = {
  name: 'vr',
  promise: 'the same guarantees as paxos, using Viewstamped Replication (primary-backup with view changes)',
  log: vrLog.type,
  lead: vrPrimary.type,
  actors: [vrLog, vrPrimary],
  messages: { [vrLog.type]: toLog, [vrPrimary.type]: toPrimary },
  stored: storedValues,
  chosen: state => (state as LogState).announced,
}
