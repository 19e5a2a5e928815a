/**
 * Calls the shop's services like an unlucky client: through changing nodes, until there is a final answer or the client
 * gives up. With an idempotency key, all tries have the same id.
 */
import type { OrdersRequest, PaymentRequest, ServiceAnswer, StockRequest } from '@synod/actors'
import { address, assert, type Json } from '@synod/runtime/protocol'
import type { Random, Simulation } from '@synod/runtime/simulation'

type WithoutDeadline<Request> = Request extends unknown
  ? Omit<Request, 'deadlineMs' | 'id' | 'fingerprint'>
  : never
export type Call =
  | { readonly service: 'orders'; readonly request: WithoutDeadline<OrdersRequest> }
  | { readonly service: 'stock'; readonly request: WithoutDeadline<StockRequest> }
  | { readonly service: 'payment'; readonly request: WithoutDeadline<PaymentRequest> }

export type Called =
  | { readonly status: 'ok'; readonly body: Json }
  | { readonly status: 'refused'; readonly code: string }
  /** The request had no effect and never will. */
  | { readonly status: 'never' }
  /** The request may have taken effect, or still will. */
  | { readonly status: 'unknown' }

export interface CallerPorts {
  readonly sim: Simulation
  readonly random: Random
  readonly name: string
  reached(goal: string): void
}

interface Calling {
  readonly call: Call
  /** Of the idempotency key. Undefined for requests that are safe to repeat without one. */
  readonly session: string | undefined
  readonly patienceMs: number
  readonly startMs: number
  readonly giveUpMs: number
  /** Barely longer than the client retries, so that some records expire during the faults. */
  readonly retainMs: number
  readonly done: (called: Called) => void
  maybe: boolean
  tries: number
}

export class ServiceCaller {
  readonly #ports: CallerPorts
  #calls = 0

  constructor(ports: CallerPorts) {
    this.#ports = ports
  }

  call(call: Call, patienceMs: number, done: (called: Called) => void, hasKey = true): void {
    this.#calls += 1
    const session = hasKey ? `${this.#ports.name}.${this.#calls}` : undefined
    const startMs = this.#ports.sim.now
    const times = { patienceMs, startMs, giveUpMs: startMs + patienceMs, retainMs: 3 * patienceMs }
    this.#try({ call, session, ...times, done, maybe: false, tries: 0 })
  }

  #try(calling: Calling): void {
    const { sim, random } = this.#ports
    if (sim.now >= calling.giveUpMs && calling.tries > 0) {
      const status = calling.maybe ? 'unknown' : 'never'
      this.#ports.reached(`gave up: ${status}`)
      calling.done({ status })
      return
    }
    calling.tries += 1
    const node = random.pick(sim.nodes)
    const { session } = calling
    const { service, request } = calling.call
    const maxMs = 2 * calling.patienceMs
    const deadlineMs = Math.min(random.pick([300, 1500, 5000]), maxMs)
    const key = session !== undefined && {
      id: { session, sequence: 1 },
      fingerprint: JSON.stringify(request),
      retainMs: calling.retainMs,
    }
    const asked = { ...request, deadlineMs, ...key }
    sim.ask(node, address(node, service, 'main'), asked, deadlineMs + 2000, answer => {
      if (answer.outcome === 'answered') this.#judge(calling, answer.result as ServiceAnswer)
      else {
        if (answer.outcome === 'timeout') calling.maybe = true
        this.#again(calling)
      }
    })
  }

  #judge(calling: Calling, answer: ServiceAnswer): void {
    const { type } = calling.call.request
    const hasKey = calling.session !== undefined
    switch (answer.status) {
      case 'ok':
        this.#ports.reached(hasKey ? `${type}: ok` : `${type} without a key: ok`)
        if (calling.tries > 1) this.#ports.reached('ok after a retry')
        calling.done({ status: 'ok', body: answer.body })
        return
      case 'refused':
        this.#ports.reached(`${type}: ${answer.code}`)
        // Without a key, an earlier try may still succeed.
        if (calling.maybe && !hasKey) calling.done({ status: 'unknown' })
        else calling.done({ status: 'refused', code: answer.code })
        return
      case 'unknown':
        calling.maybe = true
        this.#again(calling)
        return
      case 'unavailable':
      case 'overloaded':
        // Definite only over links that deliver a message once, as sockets do (sessions EX5).
        if (this.#ports.sim.network.doubled) calling.maybe = true
        this.#again(calling)
        return
      case 'expired': {
        // [RM11] No wall clock may shorten the retention, but a stalled node can delay a retry beyond it.
        const earlyMs = calling.startMs + calling.retainMs - this.#ports.sim.now
        assert(hasKey, 'a request without an idempotency key expired')
        // [EO9] The results of this workload are small, so they must last as long as their keys.
        assert(answer.committed !== true, `the small result of ${calling.session} expired before its key`)
        assert(earlyMs <= 0, `the idempotency record of ${calling.session} expired ${earlyMs} ms early`)
        calling.done({ status: 'unknown' })
        return
      }
      default:
        assert(false, `a client with its own ids was told ${JSON.stringify(answer)}`)
    }
  }

  #again(calling: Calling): void {
    this.#ports.sim.after(this.#ports.random.between(1, 100), () => this.#try(calling))
  }
}

/** A text field in an answer's body. */
export function textOf(body: Json, field: string): string {
  const value = (body as { readonly [key: string]: Json })[field]
  assert(typeof value === 'string', `an answer has ${field}: ${JSON.stringify(body)}`)
  return value
}

export function numberOf(body: Json, field: string): number {
  const value = (body as { readonly [key: string]: Json })[field]
  assert(typeof value === 'number', `an answer has ${field}: ${JSON.stringify(body)}`)
  return value
}
