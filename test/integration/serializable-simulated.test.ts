import { expect, test } from 'vitest'
import type { ListStep, ListTransaction } from '../../cli/src/verify/checkers/history.ts'
import { checkSerializability } from '../../cli/src/verify/checkers/serializability.ts'
import { IndefiniteError, Unavailable } from '../../cluster/src/client/errors.ts'
import type { App } from '../../library/src/application/application.ts'
import { actor } from '../../library/src/data/model/actors/definition.ts'
import type { Transaction } from '../../library/src/data/model/transaction.ts'
import { simulate } from '../../library/src/hosts/simulation/simulate.ts'

const List = actor({
  type: 'lists',
  state: () => ({ items: [] as number[] }),
  on: { append: (list, item: number) => void list.items.push(item), items: list => list.items },
})
const keys = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h']
const pause = (maxMs: number) => new Promise(resolve => setTimeout(resolve, Math.random() * maxMs))

/** Carries the reads of a body that throws. They must be as valid as a result. */
class Declined extends Error {
  reads: readonly ListStep[] = []
}

async function perform(tx: Pick<Transaction, 'get'>, plan: readonly ListStep[]) {
  const steps: ListStep[] = []
  for (const step of plan) {
    const list = tx.get(List, step[1])
    if (step[0] === 'append') await list.append(step[2] as number)
    steps.push(step[0] === 'append' ? step : ['r', step[1], await list.items()])
  }
  return steps
}

async function submit(app: App, plan: readonly ListStep[]): Promise<readonly ListStep[]> {
  const [[type, key] = ['r', '']] = plan
  const kind = Math.random()
  if (plan.length === 1 && kind < 0.4) return perform(app, plan)
  if (plan.length === 1 && kind < 0.7 && type === 'r')
    return [['r', key, (await app.read(List, key)).state.items]]
  const body = async (tx: Transaction) => {
    const steps = await perform(tx, plan)
    if (Math.random() < 0.04) await pause(60)
    if (Math.random() > 0.1) return steps
    const reads = steps.filter(step => !plan.some(other => other[0] === 'append' && other[1] === step[1]))
    throw Object.assign(new Declined(), { reads })
  }
  return kind > 0.85 ? app.once(crypto.randomUUID(), body) : app.transaction(body)
}

async function workload(app: App) {
  const history: ListTransaction[] = []
  let clock = 0
  const step = (): ListStep => {
    const key = keys[Math.floor(Math.random() ** 2 * keys.length)] as string
    return Math.random() < 0.55 ? ['append', key, ++clock] : ['r', key, null]
  }
  const run = async (client: string) => {
    for (let count = 0; count < 12; count++) {
      const plan = Array.from({ length: 1 + Math.floor(Math.random() * 3) }, step)
      const call = ++clock
      const record = (outcome: ListTransaction['outcome'], txn: readonly ListStep[]) =>
        history.push({ client, call, return: outcome === 'unknown' ? undefined : ++clock, outcome, txn })
      try {
        record('ok', await submit(app, plan))
      } catch (error) {
        if (error instanceof Declined) record('ok', error.reads)
        else if (!(error instanceof Unavailable || error instanceof IndefiniteError)) throw error
        record(error instanceof IndefiniteError ? 'unknown' : 'fail', plan)
      }
      if (Math.random() < 0.2) await pause(500)
    }
  }
  await Promise.all(Array.from({ length: 16 }, (_, client) => run(`${client}`)))
  return { history, clock }
}

test.each([{}, { replicas: 3 }, { clients: 2 }])(
  '[TB7] list appends are strictly serializable with %j',
  layout =>
    simulate(
      { actors: [List], seeds: 8, deadlineMs: 2_000, ...layout },
      workload,
      async (app, { history, clock }) => {
        const txn = await perform(
          app,
          keys.map(key => ['r', key, null]),
        )
        history.push({ client: 'final', call: clock + 1, return: clock + 2, outcome: 'ok', txn })
        const checked = checkSerializability(history)
        expect(checked.verdict === 'ok' ? [] : checked.anomalies.map(({ message }) => message)).toEqual([])
      },
    ),
)
