/** A bank in the simulator: four clients move money between accounts in several groups. */
import { initialMap, nodeActors, type SessionAnswer, type ShardMap, valuesIn } from '@synod/actors'
import { address, type NodeId, nodeId } from '@synod/runtime/protocol'
import { type Random, Simulation, seededRandom } from '@synod/runtime/simulation'
import { expect } from 'vitest'
import type { GroupStates } from './group-states.ts'

const accounts = Array.from({ length: 6 }, (_, at) => `account${at}`)
const each = 100
/** All money. */
export const total = accounts.length * each

const keyspaces = { bank: { shards: 3, replicas: 3 }, notes: { shards: 1, replicas: 3 } }

export class Bank {
  readonly sim: Simulation
  readonly map: ShardMap
  readonly nodes: readonly NodeId[]
  readonly #random: Random
  transfers = 0
  /** The last note that a client began to write, and the last one that was confirmed. */
  begun = 0
  confirmed = 0
  #closed = false

  constructor(seed: number) {
    this.#random = seededRandom(seed).fork('bank')
    this.nodes = ['n1', 'n2', 'n3'].map(nodeId)
    this.map = initialMap({ nodes: this.nodes, keyspaces })
    this.sim = new Simulation({ seed, nodes: this.nodes })
    for (const node of this.nodes)
      for (const actor of nodeActors({ node, map: this.map })) this.sim.place(node, actor)
  }

  open(clients = 4): void {
    let isOpen = false
    const operations = accounts.map(key => ({ op: 'put', keyspace: 'bank', key, value: each }))
    const begin = () =>
      this.#ask(operations, status => {
        if (status === 'committed') isOpen = true
        else this.sim.after(100, begin)
      })
    begin()
    this.sim.run(() => isOpen)
    for (let client = 0; client < clients; client++) this.#transfer()
  }

  /** Writes the numbers from 1 on to one key, one after the other. */
  takeNotes(): void {
    if (this.#closed) return
    const value = ++this.begun
    this.#ask([{ op: 'put', keyspace: 'notes', key: 'note', value }], status => {
      if (status === 'committed') this.confirmed = value
      this.sim.after(10, () => this.takeNotes())
    })
  }

  close(): void {
    this.#closed = true
  }

  #transfer(): void {
    if (this.#closed) return
    const [from = '', to = ''] = this.#random.shuffle([...accounts])
    const amount = this.#random.integer(1, 20)
    const operations = [
      { op: 'add', keyspace: 'bank', key: from, amount: -amount, min: 0 },
      { op: 'add', keyspace: 'bank', key: to, amount },
    ]
    this.#ask(operations, status => {
      if (status === 'committed') this.transfers += 1
      this.sim.after(this.#random.integer(0, 5), () => this.#transfer())
    })
  }

  #ask(operations: readonly object[], done: (status: string | undefined) => void): void {
    const node = this.#random.pick(this.nodes)
    const request = { type: 'transact', operations, deadlineMs: 5_000 }
    this.sim.ask(node, address(node, 'session', 'main'), request, 6_000, answer => {
      const result = answer.outcome === 'answered' ? (answer.result as SessionAnswer) : undefined
      done(result?.type === 'transacted' ? result.outcome.status : undefined)
    })
  }
}

export function sumOf({ groups }: GroupStates): number {
  const balances = [...groups.values()].flatMap(({ store }) =>
    [...valuesIn(store, 'bank', '')].map(([, value]) => value),
  )
  expect(balances).toHaveLength(accounts.length)
  return balances.reduce((sum: number, balance) => sum + Number(balance), 0)
}
