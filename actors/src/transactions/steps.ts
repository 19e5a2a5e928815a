/** What a replicated command did to its transactions, in words for recordings. */
import type { Applied, TellStep } from '../replicated/state-machine.ts'
import type { AbortResult, Command, Decision, PrepareResult, Result } from './commands.ts'

export function steps(command: Command, applied: Applied<Result>, tell: TellStep): void {
  switch (command.type) {
    case 'execute':
    case 'decide':
    case 'refuse':
      tell(command.tx, applied.ok ? decided(applied.result as Decision) : 'failed')
      return
    case 'prepare':
      tell(command.tx, applied.ok ? voted(applied.result as PrepareResult) : 'failed')
      return
    case 'abort': {
      const decidedBefore = applied.ok ? (applied.result as AbortResult).decided : []
      for (const { tx } of command.attempts) if (!decidedBefore.includes(tx)) tell(tx, 'aborted')
      return
    }
    case 'finish':
      for (const attempt of command.commit) tell(attempt, 'committed')
      for (const attempt of command.abort) tell(attempt, 'aborted')
      return
    case 'forget':
    case 'redact':
    case 'assign':
    case 'release':
    case 'adopt':
  }
}

function decided(decision: Decision): string {
  return decision.status === 'decided' ? decision.outcome.status : decision.status
}

function voted({ vote }: PrepareResult): string {
  if (vote === 'yes') return 'prepared'
  return vote === 'no' ? 'refused' : vote
}
