/** A client of registers on quorums. It sends each request once, to any node, and records the history as it saw it. */
import type { SessionAnswer, SessionRequest } from '@synod/actors'
import { address } from '@synod/runtime/protocol'
import type { Random, Simulation } from '@synod/runtime/simulation'
import type { RegisterOperation } from '../../../cli/src/verify/checkers/history.ts'

export interface QuorumClientPorts {
  readonly sim: Simulation
  readonly random: Random
  readonly keyspace: string
  readonly keys: readonly string[]
  /** No requests begin after this time. */
  readonly untilMs: number
  reached(goal: string): void
}

export class QuorumClient {
  readonly history: RegisterOperation[] = []
  readonly #ports: QuorumClientPorts
  readonly #number: number
  readonly #reads: number
  #values = 0
  #isBusy = false

  constructor(ports: QuorumClientPorts, number: number) {
    this.#ports = ports
    this.#number = number
    this.#reads = ports.random.pick([0.1, 0.5, 0.9])
  }

  get done(): boolean {
    return !this.#isBusy && this.#ports.sim.now >= this.#ports.untilMs
  }

  next(): void {
    const { sim, untilMs, random } = this.#ports
    if (sim.now >= untilMs) return
    if (random.chance(this.#reads)) this.#read()
    else this.#write(random.pick(this.#ports.keys))
  }

  #read(): void {
    const { keys, random, keyspace } = this.#ports
    const chosen = random.chance(0.7) ? [random.pick(keys)] : keys
    const request = { type: 'read', keys: chosen.map(key => ({ keyspace, key })), deadlineMs: 2_000 } as const
    this.#ask(request, (called, answer) => {
      if (answer?.type !== 'read' || answer.status !== 'ok') return
      for (const [at, { value }] of answer.values.entries()) {
        const key = chosen[at] ?? ''
        this.history.push({ ...this.#recorded(key, called, 'ok'), op: 'get', output: value })
      }
    })
  }

  #write(key: string): void {
    const { random, keyspace } = this.#ports
    this.#values += 1
    const value = random.chance(0.3) ? null : this.#number * 100_000 + this.#values
    const at = { keyspace, key }
    const operation =
      value === null ? ({ op: 'delete', ...at } as const) : ({ op: 'put', ...at, value } as const)
    this.#ask({ type: 'transact', operations: [operation], deadlineMs: 2_000 }, (called, answer) => {
      const status = answer?.type === 'transacted' ? answer.outcome.status : 'unknown'
      if (status === 'unavailable' || status === 'overloaded') return
      const outcome = status === 'committed' ? 'ok' : 'unknown'
      this.history.push({ ...this.#recorded(key, called, outcome), op: 'put', value })
    })
  }

  #recorded(key: string, call: number, outcome: 'ok' | 'unknown') {
    return { client: `c${this.#number}`, key, call, return: this.#ports.sim.now, outcome }
  }

  /** `record` gets undefined if nobody knows what happened. */
  #ask(request: SessionRequest, record: (called: number, answer: SessionAnswer | undefined) => void): void {
    const { sim, random, reached } = this.#ports
    const called = sim.now
    const node = random.pick(sim.nodes)
    this.#isBusy = true
    sim.ask(node, address(node, 'coordinator', 'main'), request, 2_500, answer => {
      this.#isBusy = false
      const result = answer.outcome === 'answered' ? (answer.result as SessionAnswer) : undefined
      reached(statusOf(result) ?? answer.outcome)
      if (answer.outcome !== 'refused') record(called, result)
      sim.after(random.between(0, 20), () => this.next())
    })
  }
}

function statusOf(answer: SessionAnswer | undefined): string | undefined {
  if (answer === undefined || answer.type === 'routes') return undefined
  return answer.type === 'transacted' ? answer.outcome.status : answer.status
}
