/** List appends in which reads go through a counter or an index, so that the checker sees write skew and phantoms. */
import { describe, expect, test } from 'vitest'
import type { ListStep, ListTransaction } from '../../cli/src/verify/checkers/history.ts'
import { checkSerializability } from '../../cli/src/verify/checkers/serializability.ts'
import { IndefiniteError, Unavailable } from '../../cluster/src/client/errors.ts'
import type { App } from '../../library/src/application/application.ts'
import { counter } from '../../library/src/data/model/actors/counter.ts'
import { actor } from '../../library/src/data/model/actors/definition.ts'
import type { Transaction } from '../../library/src/data/model/transaction.ts'
import { simulate } from '../../library/src/hosts/simulation/simulate.ts'

/** A set of numbers. To the checker, each number is a list with at most one element. */
interface Sets {
  insert(tx: Pick<Transaction, 'get'>, set: string, item: number): Promise<void>
  read(tx: Transaction, set: string, validate: boolean): Promise<number[]>
}

const [clients, rounds] = [6, 5]
const items = Array.from({ length: clients * rounds }, (_, item) => item)
const names = ['a', 'b', 'c', 'd']
const anyName = (): string => names[Math.floor(Math.random() * names.length)] as string

const Bits = actor({
  type: 'bits',
  state: () => ({ bits: counter() }),
  on: {
    set: ({ bits }, item: number) => bits.add(2 ** item),
    read: ({ bits }, validate: boolean) => (validate ? bits.value : bits.estimate),
  },
})
const Item = actor({
  type: 'items',
  state: () => ({ set: '' }),
  index: { set: item => item.set },
  on: { join: (item, set: string) => void Object.assign(item, { set }) },
})

const counters: Sets = {
  insert: (tx, set, item) => tx.get(Bits, set).set(item),
  async read(tx, set, validate) {
    const bits = await tx.get(Bits, set).read(validate)
    return items.filter(item => (bits >> item) & 1)
  },
}
const takes: Sets = {
  insert: (tx, set, item) => tx.get(Item, `${item}`).join(set),
  async read(tx, set, validate) {
    const taken = await tx.take(Item, 'set', set, { validate })
    return taken === undefined ? [] : [Number(taken.key), ...(await takes.read(tx, set, validate))]
  },
}

async function readSteps(
  sets: Sets,
  tx: Transaction,
  from: string[],
  validate: boolean,
): Promise<ListStep[]> {
  const steps: ListStep[] = []
  for (const set of new Set(from)) {
    const found = await sets.read(tx, set, validate)
    for (const item of items) steps.push(['r', `${set}${item}`, found.includes(item) ? [item] : []])
  }
  return steps
}

async function workload(app: App, sets: Sets, validate: boolean): Promise<ListTransaction[]> {
  const history: ListTransaction[] = []
  let clock = 0
  const perform = async (client: string, item: number): Promise<void> => {
    const [kind, target, from, call] = [Math.random(), anyName(), [anyName(), anyName()], ++clock]
    const writes: ListStep[] = kind < 0.8 ? [['append', `${target}${item}`, item]] : []
    const body = async (tx: Transaction): Promise<ListStep[]> => {
      const reads = kind < 0.3 ? [] : await readSteps(sets, tx, from, validate)
      if (writes.length > 0) await sets.insert(tx, target, item)
      return reads
    }
    try {
      const reads = await (kind < 0.15
        ? sets.insert(app, target, item)
        : item % 7 === 0
          ? app.once(`${item}`, body)
          : app.transaction(body))
      history.push({ client, call, return: ++clock, outcome: 'ok', txn: [...(reads ?? []), ...writes] })
    } catch (error) {
      if (error instanceof IndefiniteError) history.push({ client, call, outcome: 'unknown', txn: writes })
      else if (error instanceof Unavailable)
        history.push({ client, call, return: ++clock, outcome: 'fail', txn: writes })
      else throw error
    }
  }
  const run = async (_: unknown, client: number): Promise<void> => {
    for (let round = 0; round < rounds; round++) {
      await perform(`${client}`, client * rounds + round)
      if (Math.random() < 0.4) await new Promise(resolve => setTimeout(resolve, Math.random() * 1_000))
    }
  }
  await Promise.all(Array.from({ length: clients }, run))
  return history
}

describe.each([{}, { replicas: 3 }, { clients: 2 }, { replicas: 3, clients: 2 }])('with %j', layout => {
  const check = (sets: Sets, validate: boolean, outcomes: string[] = []): Promise<unknown> =>
    simulate(
      { actors: [Bits, Item], seeds: 5, ...layout },
      app => workload(app, sets, validate),
      async (app, history) => {
        outcomes.push(...history.map(({ outcome }) => outcome))
        const txn = await app.transaction(tx => readSteps(sets, tx, names, true))
        history.push({ client: 'final', call: 1_000, return: 1_001, outcome: 'ok', txn })
        const checked = checkSerializability(history)
        if (checked.verdict !== 'ok') throw new Error(`not serializable: ${checked.anomalies[0]?.message}`)
      },
    )

  test.each([
    ['[VD1] counter reads', counters],
    ['[VD3] takes', takes],
  ])('%s are strictly serializable under faults only if validated', { timeout: 600_000 }, async (_, sets) => {
    const outcomes: string[] = []
    await check(sets, true, outcomes)
    expect(outcomes.filter(outcome => outcome === 'ok').length).toBeGreaterThan(outcomes.length / 2)
    await expect(check(sets, false)).rejects.toThrow('not serializable')
  })
})
