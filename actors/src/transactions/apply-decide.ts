/**
 * Applies `decide`, `execute`, `refuse` and `abort` in the coordinating group, where the first decision in the log
 * wins. `execute` decides a transaction whose keys all lie in this group.
 */

import type { ApplyContext, Store } from '../replicated/state-machine.ts'
import { oldRules } from '../upgrade/old-rules.ts'
import { applyWrites, type Measures } from './changes.ts'
import type { Abort, AbortResult, Decide, Decision, Execute, NumberedResult, Refuse } from './commands.ts'
import { addRetainedBytes, hasCapacity, recordBytes } from './dedup/capacity.ts'
import { isExpired, record, recorded } from './dedup/exactly-once.ts'
import { readSources, refusalSources } from './dedup/redaction.ts'
import { evaluate } from './evaluate.ts'
import { roomFor } from './limits.ts'
import type { Attempt } from './messages.ts'
import type { OperationResult } from './operations.ts'
import { isLocked } from './prepared-locks.ts'
import { assignmentOf, ownText, type RecordRow, table, txId } from './rows.ts'
import { placeOf } from './shares.ts'
import { workOf } from './work.ts'

const noVotes: Decide['votes'] = []

/**
 * [TX1, TX4, TX5] Commits if the own share is possible now. One command applies the share and records the outcome, and
 * which participants must still finish.
 */
export function applyDecide(
  store: Store,
  command: Decide | Execute,
  context: ApplyContext,
  measures: Measures,
): Decision {
  const before = recorded(store, command, command.fingerprint)
  if (before.status !== 'new') return before
  if (assignmentOf(store)?.epoch !== command.epoch) return { status: 'wrongEpoch' }
  const work = workOf(command.operations)
  if (isLocked(store, work)) return { status: 'locked' }
  const old = oldRules(context.clusterVersion)
  const at = old.omitsKeyPositions ? undefined : placeOf(command.operations)
  const version = context.index
  const votes = command.type === 'decide' ? command.votes : noVotes
  const own = evaluate(store, work, {
    version,
    clusterVersion: context.clusterVersion,
    decides: true,
    room: roomFor(context, votes),
  })
  if (own.verdict === 'wait') return { status: 'locked' }
  if (own.verdict === 'refused') {
    const { reason, operation, detail } = own
    const sources = refusalSources(command.operations, operation)
    return record(
      store,
      command,
      before,
      at,
      { status: 'refused', reason, operation, detail },
      context,
      sources,
    )
  }
  if (command.type === 'decide' && command.probe === true) return { status: 'possible' }
  const outcome = { status: 'committed', results: inOrder(own.results, votes) } as const
  if (
    !old.hasNoLimits &&
    !hasCapacity(store, outcome, command.retainMs !== undefined, context.clusterVersion)
  ) {
    return { status: 'overloaded' }
  }
  const { tx } = before
  applyWrites(store, work.steps, { tx, context, locked: version, added: version }, measures)
  const { attempt } = command
  if (votes.length > 0) {
    const owing = Object.fromEntries(votes.map(vote => [vote.group, vote.prepared]))
    table.unfinished(store).put(tx, { attempt, owing })
  }
  const sources = readSources(command.operations, command.type === 'decide' ? command.sources : undefined)
  return record(store, command, before, at, outcome, context, sources)
}

/** The results in the order of the operations. A single result, the usual case, needs no sorting. */
function inOrder(own: readonly NumberedResult[], votes: Decide['votes']): OperationResult[] {
  const [first] = own
  if (first !== undefined && own.length === 1 && votes.length === 0) return [first.result]
  const all = own.concat(...votes.map(vote => vote.results))
  return all.sort((a, b) => a.index - b.index).map(({ result }) => result)
}

/** [TX4, TX37] The first decision wins. Like a commit, a refusal is recorded only in the epoch of its plan. */
export function applyRefuse(store: Store, command: Refuse, context: ApplyContext): Decision {
  const before = recorded(store, command, command.fingerprint)
  if (before.status !== 'new') return before
  if (!oldRules(context.clusterVersion).refusesInAnyEpoch && assignmentOf(store)?.epoch !== command.epoch)
    return { status: 'wrongEpoch' }
  return record(
    store,
    command,
    before,
    command.at,
    { status: 'refused', ...command.refused },
    context,
    command.sources,
  )
}

/** [TX4, TX9] Closes each attempt that has no decision yet. */
export function applyAbort(store: Store, command: Abort, context: ApplyContext): AbortResult {
  const closed: Attempt[] = []
  const decided: string[] = []
  for (const { tx: givenTx, attempt, age, at, retainMs } of command.attempts) {
    const tx = ownText(givenTx)
    const before = table.records(store).get(tx)
    // The record may be forgotten before all participants have finished.
    if (before?.outcome !== undefined || table.unfinished(store).has(tx)) decided.push(tx)
    else if (isExpired(store, txId(tx), tx)) closed.push({ tx, attempt })
    else {
      const last = Math.max(attempt, before?.closed ?? 0)
      const storedAge = before?.age ?? age
      const place = before?.at ?? at
      const closing: RecordRow = { closed: last, timeMs: context.timeMs }
      // [EO10] The record has the request's retention, because removing it expires an ID that the client may still
      // retry.
      const isKeyed = retainMs !== undefined && !oldRules(context.clusterVersion).ignoresAbortRetention
      const retainUntilMs = isKeyed ? context.timeMs + retainMs : before?.retainUntilMs
      if (isKeyed) addRetainedBytes(store, recordBytes - (before?.bytes ?? 0))
      table.records(store).put(tx, {
        ...closing,
        ...(retainUntilMs !== undefined && { retainUntilMs, bytes: recordBytes }),
        ...(storedAge !== undefined && { age: storedAge }),
        ...(place !== undefined && { at: place }),
      })
      closed.push({ tx, attempt: last })
    }
  }
  return { closed, decided }
}
