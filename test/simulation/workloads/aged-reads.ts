/**
 * Clients write registers and add to a counter, across groups. Every node gets a steady stream of follower reads and
 * scans, which continues behind partitions and during pauses. Each response is checked against the age that it states.
 */
import type { Operation, ReadAnswer, ScanAnswer } from '@synod/actors'
import { address, assert, type Json, type NodeId } from '@synod/runtime/protocol'
import type { RegisterOperation } from '../../../cli/src/verify/checkers/history.ts'
import { assertLinearizable } from '../checks/linearizable.ts'
import type { Workload, WorkloadPorts } from '../workload.ts'
import type { Transactor } from './transactor.ts'

const keyspace = 'kv'
const registers = ['key0', 'key1', 'key2', 'key3']
const counter = 'counter'
const outcomes = { committed: 'ok', unknown: 'unknown', never: 'fail', refused: 'fail' } as const

export class AgedReads implements Workload {
  readonly name = 'aged reads'
  readonly #ports: WorkloadPorts
  readonly #history: RegisterOperation[] = []
  /** When each add was acknowledged. */
  readonly #addedMs: number[] = []
  #writes = 0

  constructor(ports: WorkloadPorts) {
    this.#ports = ports
  }

  setup(): Operation[] {
    return []
  }

  step(transactor: Transactor, next: () => void): void {
    const { sim, random } = this.#ports
    const keys = random.shuffle(registers).slice(0, random.integer(1, 2))
    const [value, calledMs, adds] = [++this.#writes, sim.now, random.chance(0.4)]
    const operations = keys.map((key): Operation => ({ op: 'put', keyspace, key, value }))
    if (adds) operations.push({ op: 'add', keyspace, key: counter, amount: 1, initial: 0 })
    transactor.run(operations, ({ status }) => {
      for (const key of keys)
        this.#history.push({ ...this.#timed(calledMs), op: 'put', key, value, outcome: outcomes[status] })
      if (adds && status === 'committed') this.#addedMs.push(sim.now)
      next()
    })
  }

  /** After the faults, every node must serve a read. */
  finish(_transactor: Transactor, done: () => void): void {
    const { nodes } = this.#ports.sim
    let left = nodes.length
    for (const node of nodes) {
      this.#read(node, 10_000, isServed => {
        assert(isServed, `${node} serves no follower read after the faults`)
        if (--left > 0) return
        assertLinearizable(this.#history)
        done()
      })
    }
  }

  keepReading(node: NodeId, untilMs: number): void {
    const { sim, random } = this.#ports
    sim.after(random.between(1, 100), () => {
      this.#read(node, 1_200)
      if (sim.now < untilMs) this.keepReading(node, untilMs)
    })
  }

  #read(node: NodeId, deadlineMs: number, done?: (isServed: boolean) => void): void {
    const { sim, random, reached } = this.#ports
    const [calledMs, maxAgeMs, isScan] = [sim.now, random.pick([0, 0, 30, 300, 3_000]), random.chance(0.2)]
    const keys = random.shuffle([...registers, counter]).slice(0, isScan ? undefined : random.integer(1, 2))
    const query = isScan
      ? { type: 'scan', keyspace, prefix: '', limit: 100 }
      : { type: 'read', keys: keys.map(key => ({ keyspace, key })) }
    sim.ask(
      node,
      address(node, 'session', 'main'),
      { ...query, maxAgeMs, deadlineMs },
      deadlineMs + 500,
      answer => {
        const response =
          answer.outcome === 'answered' ? (answer.result as ReadAnswer | ScanAnswer) : undefined
        if (response?.status === 'ok') {
          const { ageMs, local } = response
          assert(ageMs !== undefined && ageMs <= maxAgeMs, `age ${ageMs} exceeds the bound ${maxAgeMs}`)
          reached(local ? 'read locally' : 'read by the leader')
          if (ageMs > 1_500) reached('read without a leader')
          for (const [at, key] of keys.entries()) this.#saw(key, valueIn(response, key, at), calledMs, ageMs)
        } else reached('bound not met')
        done?.(response?.status === 'ok')
      },
    )
  }

  #saw(key: string, output: Json, calledMs: number, ageMs: number): void {
    if (key === counter) {
      const due = this.#addedMs.filter(atMs => atMs < calledMs - ageMs).length
      assert(Number(output) >= due, `a read of age ${ageMs} at ${calledMs} has ${output} of ${due} adds`)
    } else this.#history.push({ ...this.#timed(calledMs), op: 'get', key, output, ageMs, outcome: 'ok' })
  }

  #timed(calledMs: number): Pick<RegisterOperation, 'client' | 'call' | 'return'> {
    return { client: `${this.#history.length}`, call: calledMs * 1e6, return: this.#ports.sim.now * 1e6 }
  }
}

function valueIn(
  response: Extract<ReadAnswer | ScanAnswer, { status: 'ok' }>,
  key: string,
  at: number,
): Json {
  const found =
    response.type === 'read' ? response.values[at] : response.entries.find(entry => entry.key === key)
  return found?.value ?? null
}
