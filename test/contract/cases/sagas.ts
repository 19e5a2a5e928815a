import assert from 'node:assert/strict'
import { once } from 'node:events'
import {
  type Application,
  Impossible,
  SagaCommandRejected,
  SagaParked,
  type SagaState,
  type SagaStatus,
  saga,
  Undone,
} from '@synod/library'
import { callService, type Feature, provideService, range, sorted, until } from '../case.ts'
import { Account } from './calls.ts'

interface Args {
  /** The key of the saga and of its account, and the name of its service. */
  readonly id: string
}

type Reply = 'ok' | 'declined' | 'error'

async function perform(id: string, action: string): Promise<string> {
  const reply = await callService<Reply>(id, action)
  if (reply === 'declined') throw new Impossible('declined')
  if (reply === 'error') throw new Error('the service is down')
  return `${action} ${id}`
}

/** Returns the actions that the service receives. `replies`: for the first requests of each action. */
function serve(
  id: string,
  replies: Record<string, Reply[]> = {},
): { actions: string[]; failure: Promise<SagaStatus> } {
  const actions: string[] = []
  provideService(id, (action: string): Reply => {
    actions.push(action)
    return replies[action]?.shift() ?? 'ok'
  })
  return { actions, failure: new Promise(resolve => provideService(`${id} failed`, resolve)) }
}

const onFailure = (status: SagaStatus): Promise<unknown> => callService(`${status.key} failed`, status)

export const Deposit = saga({
  type: 'deposits',
  steps: { add: { change: (tx, { id }: Args) => tx.get(Account, id).add({ cents: 1 }) } },
})

const Order = saga({
  type: 'orders',
  steps: {
    reserve: {
      change: (tx, { id }: Args) => tx.get(Account, id).add({ cents: 1 }),
      undo: { change: (tx, { id }: Args) => tx.get(Account, id).add({ cents: -1 }) },
    },
    charge: {
      call: ({ id }: Args) => perform(id, 'charge'),
      backoff: { initialMs: 10 },
      undo: { call: ({ id }: Args) => perform(id, 'refund') },
    },
    ship: { call: ({ id }: Args) => perform(id, 'ship'), irreversible: true, maxAttempts: 1 },
  },
  onFailure,
})

export const Approval = saga({ type: 'approvals', steps: { decision: { wait: 'decided' } } })
const Review = saga({ type: 'reviews', steps: { decision: { wait: 'decided' } }, onFailure })
const Offer = saga({ type: 'offers', steps: { reply: { wait: 'replied', timeoutMs: 50 } }, onFailure })

const Upload = saga({
  type: 'uploads',
  steps: {
    send: {
      async call({ id }: Args, _key, { signal }) {
        await Promise.all([once(signal, 'abort'), perform(id, 'send')])
        signal.throwIfAborted()
      },
      undo: { byKey: true, call: ({ id }: Args) => perform(id, 'discard') },
    },
  },
})

function untilState(
  app: Application,
  type: Parameters<Application['sagas']['status']>[0],
  key: string,
  state: SagaState,
): Promise<void> {
  return until(async () => (await app.sagas.status(type, key))?.state === state)
}

export const sagas: Feature = {
  actors: [],
  runs: [Deposit, Order, Approval, Review, Offer, Upload],
  cases: {
    async 'each step runs once, and all callers get the results'({ app, other }) {
      const id = 'completed'
      const { actions } = serve(id)
      for (const results of await Promise.all([app, other].map(caller => caller.run(Order, id, { id }))))
        assert.deepEqual({ ...results }, { reserve: 0, charge: 'charge completed', ship: 'ship completed' })
      assert.deepEqual(actions, ['charge', 'ship'])
      await assert.rejects(app.sagas.cancel(Order, id), SagaCommandRejected)
    },
    async 'many sagas change one hot actor'({ app, other }) {
      const runs = range(10).map(index =>
        (index % 2 ? app : other).run(Deposit, `deposit-${index}`, { id: 'hot-sagas' }),
      )
      assert.deepEqual(sorted((await Promise.all(runs)).map(({ add }) => add)), range(10))
    },
    async 'a failed call is retried'({ other }) {
      const id = 'retried'
      const { actions } = serve(id, { charge: ['error', 'error'] })
      await other.run(Order, id, { id })
      assert.deepEqual(actions, ['charge', 'charge', 'charge', 'ship'])
    },
    async 'a declined step compensates the earlier ones, and calls onFailure'({ app }) {
      const id = 'declined'
      const { actions, failure } = serve(id, { ship: ['declined'] })
      await assert.rejects(
        app.run(Order, id, { id }),
        error => error instanceof Undone && error.step === 'ship',
      )
      await untilState(app, Order, id, 'compensated')
      assert.deepEqual(actions, ['charge', 'ship', 'refund'])
      assert.equal(await app.get(Account, id).balance(), 0)
      assert.equal((await failure).failure?.step, 'ship')
    },
    async 'a parked saga calls onFailure, and completes after retry'({ app, other }) {
      const id = 'parked'
      const { actions, failure } = serve(id, { ship: ['error'] })
      await assert.rejects(app.run(Order, id, { id }), SagaParked)
      assert.equal((await failure).state, 'parked')
      await app.sagas.retry(Order, id)
      await other.run(Order, id, { id })
      assert.deepEqual(actions, ['charge', 'ship', 'ship'])
    },
    async 'a signal resumes a waiting saga'({ app, other }) {
      const signal = (value: string): Promise<string> =>
        app.transaction(tx => tx.signal(Approval, 'signalled', 'decided', value))
      await other.transaction(tx => tx.run(Approval, 'signalled'))
      await untilState(app, Approval, 'signalled', 'waiting')
      assert.deepEqual(
        [await signal('yes'), await signal('yes'), await signal('no')],
        ['accepted', 'duplicate', 'conflict'],
      )
      assert.equal((await other.run(Approval, 'signalled')).decision, 'yes')
    },
    async 'an early signal is buffered'({ app, other }) {
      assert.equal(await other.transaction(tx => tx.signal(Approval, 'early', 'decided', 1)), 'buffered')
      assert.equal((await app.run(Approval, 'early')).decision, 1)
    },
    async 'a wait that times out calls onFailure'({ app }) {
      const { failure } = serve('expired')
      await assert.rejects(app.run(Offer, 'expired'), Undone)
      assert.equal((await failure).failure?.step, 'reply')
      assert.equal(await app.transaction(tx => tx.signal(Offer, 'expired', 'replied')), 'late')
    },
    async 'a missed deadline calls onFailure'({ app }) {
      const { failure } = serve('overdue')
      await assert.rejects(app.run(Review, 'overdue', {}, { withinMs: 300 }), Undone)
      assert.equal((await failure).failure?.step, 'decision')
    },
    async 'cancelling a waiting saga calls onFailure'({ app, other }) {
      const { failure } = serve('cancelled')
      await other.transaction(tx => tx.run(Review, 'cancelled'))
      await untilState(app, Review, 'cancelled', 'waiting')
      await app.sagas.cancel(Review, 'cancelled', 'withdrawn')
      await assert.rejects(other.run(Review, 'cancelled'), { name: 'Undone', message: /withdrawn/ })
      assert.equal((await failure).failure?.step, 'decision')
    },
    async 'cancel aborts a call that runs elsewhere'({ app }) {
      const id = 'aborted'
      const { actions } = serve(id)
      await app.transaction(tx => tx.run(Upload, id, { id }))
      await until(() => actions.length > 0)
      await app.sagas.cancel(Upload, id)
      await untilState(app, Upload, id, 'compensated')
      assert.deepEqual(actions, ['send', 'discard'])
    },
    async 'a scheduled saga starts at its new date'({ app, other }) {
      const id = 'rescheduled'
      await other.transaction(tx => tx.run(Deposit, id, { id }, { at: Date.now() + 86_400_000 }))
      assert.equal(await app.get(Account, id).balance(), 0)
      await app.transaction(tx => tx.reschedule(Deposit, id, { at: Date.now() + 200 }))
      await untilState(app, Deposit, id, 'completed')
      assert.equal(await app.get(Account, id).balance(), 1)
    },
  },
}
