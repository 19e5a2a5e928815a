/** Instantiates the generic types that 0.2.0 added: indexes, sagas and `once`. */
import {
  type Application,
  type ArgsOf,
  actor,
  counter,
  type IndexOf,
  type ResultsOf,
  type Saga,
  type StateOf,
  saga,
  type Transaction,
  type ValueOf,
} from 'synod'

declare const app: Application
declare const tx: Transaction

const Job = actor({
  type: 'jobs',
  state: () => ({ queue: '', attempts: counter() }),
  on: { start: (job, worker: string) => job.queue + worker },
  index: { queue: job => job.queue || undefined },
})
export const find = app.find<typeof Job, 'queue'>
export const take = tx.take<typeof Job, 'queue'>
export const listing = app.list(Job, '')
export const once = app.once<{ id: number }>
export declare const actorTypes: {
  state: StateOf<typeof Job>
  index: IndexOf<typeof Job>
  value: ValueOf<typeof Job, 'queue'>
}

const Order = saga({
  type: 'orders',
  steps: {
    reserve: {
      change: (tx, { worker }: { worker: string }, key) => tx.get(Job, key).start(worker),
      undo: { change: (_tx, _args: { reason: string }) => {} },
    },
    charge: {
      call: async (args: { reserve: string; cents: number }, key) => ({ receipt: key, cents: args.cents }),
      undo: { call: () => {} },
    },
  },
})
type Steps = typeof Order extends Saga<infer Of> ? Of : never
export const run = app.run<Steps>
export const runInTransaction = tx.run<Steps>
export const results = app.run(Order, 'a', { worker: '', reason: '', cents: 1 })
export declare const sagaTypes: { args: ArgsOf<typeof Order>; results: ResultsOf<typeof Order> }
