/**
 * Transactions that append to lists and read them whole. They give a history for the serializability checker (Elle).
 */
import type { Operation } from '@synod/cluster/client'
import { below, failedStep, historyOutcome, KvClients, keyspace, runName } from './kv-clients.ts'
import type { Setup, Workload, WorkloadStep } from './workload.ts'

const maxSteps = 4
/** A list of this length is replaced by a new one, because reading long lists costs more than it shows. */
const maxAppends = 250

export class Append implements Workload {
  readonly unit = 'transactions'
  readonly #setup: Setup
  readonly #clients: KvClients
  readonly #prefix = `append-${runName()}-`
  readonly #lists: { generation: number; appends: number }[]
  #elements = 0

  constructor(setup: Setup) {
    this.#setup = setup
    this.#clients = new KvClients(setup.nodes, setup.users)
    this.#lists = Array.from({ length: setup.keys }, () => ({ generation: 0, appends: 0 }))
  }

  step(user: number): Promise<WorkloadStep> | undefined {
    return this.#setup.history?.full === true ? undefined : this.#run(user)
  }

  close(): void {
    this.#clients.close()
  }

  async #run(user: number): Promise<WorkloadStep> {
    const { history } = this.#setup
    const operations = Array.from({ length: 1 + below(maxSteps) }, () => this.#operation())
    const call = history?.now() ?? 0
    let step: WorkloadStep = { outcome: 'ok', reason: 'committed' }
    let outputs: readonly unknown[] = []
    try {
      const results = await this.#clients.of(user).run(operations)
      outputs = results.map(result => ('value' in result ? result.value : undefined))
    } catch (error) {
      step = failedStep(error)
    }
    const outcome = historyOutcome(step)
    const txn = operations.map((operation, at) =>
      operation.op === 'append'
        ? ['append', operation.key, operation.value]
        : ['r', operation.key, outputs[at] ?? null],
    )
    const end = outcome === 'unknown' ? {} : { return: history?.now() }
    history?.write({ client: `u${user}`, txn, call, ...end, outcome })
    return step
  }

  #operation(): Extract<Operation, { op: 'append' | 'get' }> {
    const at = below(this.#lists.length)
    const list = this.#lists[at]
    if (list === undefined) throw new Error('there must be at least one list')
    if (list.appends >= maxAppends) {
      list.generation += 1
      list.appends = 0
    }
    const key = `${this.#prefix}${at}-${list.generation}`
    if (Math.random() < 0.5) return { op: 'get', keyspace, key }
    list.appends += 1
    return { op: 'append', keyspace, key, value: ++this.#elements }
  }
}
