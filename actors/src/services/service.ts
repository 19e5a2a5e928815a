/**
 * The actor around a service's logic, for example `<node>/orders/main`. It takes requests and messages, and answers
 * each once.
 */
import {
  type ActorType,
  address,
  assert,
  ChurnMap,
  type Event,
  type Json,
  type Start,
  unreachable,
} from '@synod/runtime/protocol'
import { firstRequestNumber } from '../request-numbers.ts'
import { type Caller, respond } from '../sessions/caller.ts'
import type { SessionAnswer } from '../sessions/messages.ts'
import { uniqueFrom } from './anchor.ts'
import { begin, resume } from './flow.ts'
import { type FlowContext, finish } from './flow-context.ts'
import type { Logic } from './logic.ts'
import type { AnyRequest, ServiceAnswer } from './messages.ts'
import type { Flow, ServiceConfig, ServicePhase, ServiceState } from './state.ts'

export type ServiceMessage<Request = AnyRequest> = Request | SessionAnswer

const tickMs = 250
/**
 * The session answers by the deadline. After this additional time it must have been restarted, and will never answer.
 */
const graceMs = 500

export function service<Request extends AnyRequest>(
  type: string,
  logic: Logic<Request>,
): ActorType<ServiceState, ServiceMessage<Request>, ServiceConfig> {
  return {
    type,
    start: (start, _rows, out) => startState(start, out.random()),
    receive(state, event, out) {
      // From here on, only the logic knows the type of the requests.
      const context = {
        state,
        logic: logic as unknown as Logic<AnyRequest>,
        nowMs: event.now.monotonicMs,
        out,
      }
      onEvent(context, event)
      const needed = state.flows.size > 0
      if (needed && !state.ticking) out.setTimer('tick', tickMs)
      state.ticking = needed
    },
    check,
    describe,
  }
}

function startState(start: Start<ServiceConfig>, random: number): ServiceState {
  return {
    anchors: start.config.anchors,
    session: address(start.node, 'session', 'main'),
    limit: start.config.flows ?? 10_000,
    flows: new ChurnMap(),
    waiting: new Map(),
    settled: new Set(),
    uniqueBase: Math.floor(random * 2 ** 53).toString(36),
    nextNumber: 1,
    firstTag: firstRequestNumber(random),
    nextTag: 1,
    ticking: false,
  }
}

function onEvent(context: FlowContext, event: Event<ServiceMessage>) {
  switch (event.kind) {
    case 'timer':
      return onTick(context)
    case 'peer':
      return
    case 'request':
      if (!isAnswer(event.message))
        onRequest(context, { kind: 'request', request: event.request }, event.message)
      return
    case 'message': {
      const { from, message } = event
      if (isAnswer(message)) onAnswer(context, message)
      else
        onRequest(context, { kind: 'actor', address: from, tag: (message as { tag?: number }).tag }, message)
      return
    }
    default:
      return unreachable(event)
  }
}

function isAnswer(message: ServiceMessage): message is SessionAnswer {
  const { type } = message
  return type === 'transacted' || type === 'read' || type === 'scanned' || type === 'bulkDone'
}

function onRequest(context: FlowContext, asker: Caller, request: AnyRequest) {
  const { state, logic, out } = context
  const say = (result: ServiceAnswer) => respond(asker, result, out)
  const invalid = logic.invalid(request)
  if (invalid !== undefined) return say({ status: 'refused', code: 'badRequest', detail: invalid })
  if (state.flows.size >= state.limit) {
    return say({ status: 'overloaded', detail: `${state.limit} requests are already waiting at this node` })
  }
  const number = state.nextNumber
  state.nextNumber += 1
  const flow: Flow = {
    number,
    asker,
    request,
    deadlineAt: context.nowMs + request.deadlineMs,
    unique: request.id === undefined ? `${state.uniqueBase}-${number.toString(36)}` : uniqueFrom(request.id),
    round: 0,
    phase: { name: 'reading', strong: false },
  }
  state.flows.set(number, flow)
  begin(context, flow)
}

function onAnswer(context: FlowContext, message: SessionAnswer): void {
  const { state } = context
  if (message.tag === undefined) return
  const tag = message.tag - state.firstTag
  const flow = state.flows.get(state.waiting.get(tag) ?? 0)
  state.waiting.delete(tag)
  if (flow !== undefined) resume(context, flow, message)
}

/** If a flow ends in one of these phases, it may have had an effect. */
const mayHaveDone: ReadonlySet<ServicePhase['name']> = new Set([
  'planned',
  'committing',
  'loading',
  'marking',
])

/** [SV10] Nobody waits forever, even if the session has lost a request. */
function onTick(context: FlowContext): void {
  const { state, nowMs } = context
  state.ticking = false
  for (const flow of state.flows.values()) {
    if (flow.deadlineAt + graceMs > nowMs) continue
    const status = mayHaveDone.has(flow.phase.name) ? 'unknown' : 'unavailable'
    finish(context, flow, { status, detail: 'the session actor of this node did not respond' })
  }
  for (const [tag, number] of state.waiting) if (!state.flows.has(number)) state.waiting.delete(tag)
}

function check(state: ServiceState): void {
  assert(state.flows.size <= state.limit, '[SV10] waiting requests are bounded')
  const awaited = new Set(state.waiting.values())
  for (const number of state.flows.keys()) {
    assert(awaited.has(number), '[SV10] every flow waits for one answer of the session')
  }
}

const shown = 50

function describe(state: ServiceState): Json {
  return {
    flows: state.flows.size,
    oldest: [...state.flows.values()].slice(0, shown).map(flow => ({
      flow: flow.number,
      request: flow.request.type,
      phase: flow.phase.name,
      round: flow.round,
    })),
  }
}
