/**
 * The steps of a request, the same for all services: look up the record (if there is an id), read, decide, commit. If
 * the values have changed since the read, another round begins. A client is never refused because two transactions met
 * (SPEC.md, SV).
 */
import type { ReadAnswer, SessionAnswer, TransactAnswer } from '../sessions/messages.ts'
import type { Operation, OperationResult } from '../transactions/operations.ts'
import { anchored, anchorKey } from './anchor.ts'
import { ask, committed, ended, type FlowContext, finish, left, transact } from './flow-context.ts'
import { load, onBulkDone, onMarked } from './loading.ts'
import type { Decision, Held, Planned } from './logic.ts'
import type { ServiceAnswer } from './messages.ts'
import { type Flow, roundId, type ServicePhase, type ServiceState } from './state.ts'

export function begin(context: FlowContext, flow: Flow): void {
  const { request } = flow
  const plan = request.id === undefined ? context.logic.plan?.(request) : undefined
  const isSettled = plan !== undefined && context.state.settled.has(plan.operation.key)
  if (plan !== undefined && !isSettled) transact(context, flow, { name: 'planned', plan }, [plan.operation])
  else if (context.logic.keys(request).length === 0) decide(context, flow, [], true)
  else if (request.id === undefined) read(context, flow, isSettled || !context.logic.readsFast(request))
  // A read might refuse a request that has already been done, so the record comes first.
  else lookUp(context, flow, undefined)
}

/** Handles an answer of the session. */
export function resume(context: FlowContext, flow: Flow, result: SessionAnswer): void {
  switch (result.type) {
    case 'transacted':
      if (flow.phase.name === 'lookingUp') onRecord(context, flow, result)
      else if (flow.phase.name === 'marking') onMarked(context, flow, result)
      else if (flow.phase.name === 'planned') onPlanned(context, flow, result, flow.phase.plan)
      else onTransacted(context, flow, result)
      return
    case 'read':
      onRead(context, flow, result)
      return
    case 'bulkDone':
      onBulkDone(context, flow, result)
      return
    default:
      finish(context, flow, { status: 'unavailable', detail: `unexpected ${result.type}` })
  }
}

function lookUp(context: FlowContext, flow: Flow, found: ServiceAnswer | undefined): void {
  const { id, fingerprint } = flow.request
  if (id === undefined) return
  ask(context, flow, found === undefined ? { name: 'lookingUp' } : { name: 'lookingUp', found }, {
    type: 'lookup',
    id: roundId(id, flow.round),
    ...anchorKey(context.state.anchors, id),
    ...(fingerprint === undefined ? {} : { fingerprint }),
    deadlineMs: left(context, flow),
  })
}

/** At this number, all are forgotten. */
const maxSettled = 10_000

/** A seal stands for the refusal before it, and is no success by itself. */
const refusalForgotten: ServiceAnswer = {
  status: 'expired',
  detail: 'the request was rejected; the reason is no longer stored, and it will not run again',
}

/** [SV7] The last recorded round is the answer. A round that only met a change leads to the next one. */
function onRecord(context: FlowContext, flow: Flow, { outcome, id }: TransactAnswer) {
  if (flow.phase.name !== 'lookingUp') return
  const { found } = flow.phase
  if (outcome.status === 'committed') {
    if (isSeal(flow, outcome.results)) return finish(context, flow, found ?? refusalForgotten)
    return finish(context, flow, committed(context, flow, outcome.results, id))
  }
  if (outcome.status === 'refused') {
    flow.round += 1
    return lookUp(context, flow, context.logic.explainRecorded(outcome))
  }
  if (outcome.status !== 'unavailable') return finish(context, flow, ended(context, flow, outcome))
  if (found !== undefined) return seal(context, flow, found)
  read(context, flow, flow.round > 0 || !context.logic.readsFast(flow.request))
}

function read(
  context: FlowContext,
  flow: Flow,
  strong: boolean,
  phase: ServicePhase = { name: 'reading', strong },
): void {
  const keys = context.logic.keys(flow.request)
  ask(context, flow, phase, { type: 'read', keys, fast: !strong, deadlineMs: left(context, flow) })
}

function onRead(context: FlowContext, flow: Flow, result: ReadAnswer) {
  const { phase } = flow
  if (result.status !== 'ok') {
    const { status, detail } = result
    const response: ServiceAnswer =
      status === 'refused' ? { status, code: 'badRequest', detail } : { status, detail }
    return finish(context, flow, response)
  }
  if (phase.name === 'verifying') {
    // Nothing has changed since the decision, so the refusal is true for the current values.
    if (sameVersions(phase.held, result.values)) return refused(context, flow, phase.refusal)
    flow.round += 1
    return decide(context, flow, result.values, true)
  }
  if (phase.name === 'explaining') return explain(context, flow, result.values, phase)
  if (phase.name === 'reading') decide(context, flow, result.values, phase.strong)
}

function sameVersions(before: readonly Held[], now: readonly Held[]): boolean {
  return before.every((held, at) => held.version === now[at]?.version)
}

function decide(context: FlowContext, flow: Flow, held: readonly Held[], strong: boolean) {
  const decision: Decision = context.logic.decide(flow.request, held, flow.unique)
  switch (decision.kind) {
    case 'answer':
      // [SV3] The answer of a leader that has not asked a quorum may be outdated, so no caller gets it.
      if (strong) finish(context, flow, decision.answer)
      else read(context, flow, true)
      return
    case 'load':
      return load(context, flow, decision.rows)
    case 'transact':
      return commit(context, flow, decision.operations, held)
  }
}

function commit(
  context: FlowContext,
  flow: Flow,
  decided: readonly Operation[],
  held: readonly Held[],
): void {
  const operations = anchored(context.state.anchors, flow.request.id, decided)
  transact(context, flow, { name: 'committing', operations, held }, operations)
}

/** [SV12] If the leader rejected the plan, the service reads the row to see whether the plan was outdated. */
function onPlanned(context: FlowContext, flow: Flow, { outcome, id }: TransactAnswer, plan: Planned) {
  const { keyspace, key } = plan.operation
  const hadNothingToDo = outcome.status === 'refused' && outcome.reason === 'unsupported'
  if (outcome.status === 'committed' || hadNothingToDo) settled(context.state, key)
  if (outcome.status === 'committed') finish(context, flow, committed(context, flow, outcome.results, id))
  else if (outcome.status === 'refused') read(context, flow, true, { name: 'explaining', plan, outcome })
  else finish(context, flow, ended(context, flow, outcome, { id, keyspace, key }))
}

function settled({ settled: keys }: ServiceState, key: string): void {
  if (keys.size === maxSettled) keys.clear()
  keys.add(key)
}

/** The refusal is true for the row that it was decided from. If there is another one by now, the service decides. */
function explain(
  context: FlowContext,
  flow: Flow,
  held: readonly Held[],
  { plan, outcome }: Extract<ServicePhase, { name: 'explaining' }>,
) {
  const [row] = held
  const operations = row?.version === outcome.row && row !== undefined ? plan.operations(row) : undefined
  const refusal = operations && context.logic.explain(outcome, operations)
  if (refusal === undefined) decide(context, flow, held, true)
  else finish(context, flow, refusal)
}

function onTransacted(context: FlowContext, flow: Flow, { outcome, id }: TransactAnswer) {
  if (flow.phase.name === 'sealing') return onSealed(context, flow, { outcome, id }, flow.phase.refusal)
  if (flow.phase.name !== 'committing') return
  const { operations, held } = flow.phase
  if (outcome.status === 'committed' && isSeal(flow, outcome.results)) {
    flow.round = 0
    return lookUp(context, flow, undefined)
  }
  if (outcome.status === 'committed')
    return finish(context, flow, committed(context, flow, outcome.results, id))
  if (outcome.status !== 'refused') {
    const first = operations[0]
    const transaction = first && { id, keyspace: first.keyspace, key: first.key }
    return finish(context, flow, ended(context, flow, outcome, transaction))
  }
  const refusal = context.logic.explain(outcome, operations)
  if (refusal === undefined) return goRound(context, flow)
  if (held.length === 0) return refused(context, flow, refusal)
  // [SV2] Somebody may have changed the order between the decision and the refusal, for example paid for it with the
  // last unit.
  read(context, flow, true, { name: 'verifying', refusal, held })
}

function refused(context: FlowContext, flow: Flow, refusal: ServiceAnswer) {
  if (flow.request.id === undefined) return finish(context, flow, refusal)
  flow.round += 1
  seal(context, flow, refusal)
}

/**
 * [SV7] Another attempt of the same request may be about to start the next round under this id. Take that round, so
 * that the refusal stays true. A transaction that only checks the anchor is a seal; every other round has an effect.
 */
function seal(context: FlowContext, flow: Flow, refusal: ServiceAnswer) {
  transact(context, flow, { name: 'sealing', refusal }, anchored(context.state.anchors, flow.request.id, []))
}

function isSeal({ request }: Flow, results: readonly OperationResult[]) {
  return request.id !== undefined && results.length === 1
}

function onSealed(
  context: FlowContext,
  flow: Flow,
  { outcome, id }: Pick<TransactAnswer, 'outcome' | 'id'>,
  refusal: ServiceAnswer,
) {
  if (outcome.status === 'committed') {
    const response = isSeal(flow, outcome.results) ? refusal : committed(context, flow, outcome.results, id)
    return finish(context, flow, response)
  }
  if (outcome.status !== 'refused') return finish(context, flow, ended(context, flow, outcome))
  flow.round += 1
  lookUp(context, flow, context.logic.explainRecorded(outcome))
}

/** [SV2] The values have changed since the read, so decide again from the current ones. */
function goRound(context: FlowContext, flow: Flow) {
  flow.round += 1
  if (left(context, flow) > 0) return read(context, flow, true)
  finish(context, flow, {
    status: 'unavailable',
    detail: 'the request conflicted with concurrent writes until its deadline',
  })
}
