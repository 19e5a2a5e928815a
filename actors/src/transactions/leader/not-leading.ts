/** Refuses messages on members that do not lead, or no longer lead, so that callers go to the leader. */
import { type Event, type NodeId, unreachable } from '@synod/runtime/protocol'
import type { NotLeader } from '../../replicated/not-leader.ts'
import type { LeaderOutbox, Seat } from '../../replicated/state-machine.ts'
import type { Command } from '../commands.ts'
import type { TransactionMessage } from '../messages.ts'
import { txKey } from '../rows.ts'
import { echo, rejectAll, respond } from './callers.ts'
import type { Turn } from './state.ts'

export function refuseMessage(
  seat: Seat,
  event: Event<TransactionMessage>,
  leader: NodeId | undefined,
  out: LeaderOutbox<Command>,
): void {
  if (event.kind !== 'message' && event.kind !== 'request') return
  const about = subject(event.message)
  if (about === undefined) return
  const message: NotLeader = { type: 'notLeader', group: seat.group, leader: leader ?? null, ...about }
  if (event.kind === 'request') out.reply(event.request, message)
  else out.send(event.from, message)
}

/** Identifies the refused message. Undefined for an answer, which needs no refusal. */
function subject(message: TransactionMessage): Pick<NotLeader, 'tx' | 'tag' | 'send'> | undefined {
  switch (message.type) {
    case 'submit':
      return { tx: txKey(message.id), ...echo(message) }
    case 'lookup':
      return { tx: txKey(message.id), ...echo(message) }
    case 'readKeys':
    case 'scanKeys':
      return { tag: message.tag }
    case 'prepare':
      return { tx: message.share.tx }
    case 'wound':
    case 'readShare':
    case 'releaseShare':
      return { tx: message.tx }
    case 'finish':
    case 'inquire':
    case 'assign':
    case 'takeRows':
    case 'measure':
    case 'heat':
    case 'transactions':
      return {}
    case 'vote':
    case 'shareRead':
    case 'finished':
    case 'movedRows':
    case 'notLeader':
      return undefined
    default:
      return unreachable(message)
  }
}

/**
 * Leadership is lost. If the log may still commit a proposal of this leader, do not echo the send: its result is open,
 * and the next leader knows it.
 */
export function tellAll(turn: Turn): void {
  const { state, seat } = turn
  const refusal = { type: 'notLeader', group: seat.group, leader: null }
  for (const running of state.running.values()) {
    const open = running.phase.at === 'proposed'
    for (const { to, send, tag } of running.askers) {
      respond(turn, to, { ...refusal, tx: running.tx, ...echo(open ? { tag } : { send, tag }) })
    }
  }
  for (const transaction of state.readOnly.transactions.values()) rejectAll(turn, transaction, refusal)
  for (const { prepare, asker, phase } of state.shares.values()) {
    if (asker !== undefined && phase !== 'prepared') turn.out.send(asker.to, { ...refusal, tx: prepare.tx })
  }
  for (const { asker, message } of state.reads.values())
    respond(turn, asker, { ...refusal, tag: message.tag })
  for (const [holder, { asker, message }] of state.claims.all) {
    if (state.claims.queue.waiters.has(holder)) respond(turn, asker, { ...refusal, tag: message.tag })
  }
  for (const { asker, tx } of state.lookups.values())
    respond(turn, asker.to, { ...refusal, tx, ...echo(asker) })
}
