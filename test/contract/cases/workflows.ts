import assert from 'node:assert/strict'
import { Impossible, queue, saga, Undone, workflow } from '@synod/library'
import { callService, type Feature, provideService, range, until } from '../case.ts'
import { Account } from './calls.ts'
import { Deposit } from './sagas.ts'

const Draft = workflow({
  type: 'drafts',
  async run(ctx) {
    await ctx.transaction('fee', tx => tx.get(Account, ctx.key).add({ cents: 10 }))
    const text = await ctx.step('write', async ({ emit }) => {
      await Promise.all([emit('one'), emit('two')])
      return callService<string>(ctx.key)
    })
    const votes = [await ctx.receive('vote'), await ctx.receive('vote')]
    const { add } = await ctx.child('tip', Deposit, { id: ctx.key })
    return { text, votes, add }
  },
})

const Rental = workflow({
  type: 'rentals',
  async run(ctx) {
    const id = ctx.key
    await ctx.step('quote', ({ key }) => callService(id, 'quote', key))
    await ctx.transaction('reserve', tx => tx.get(Account, id).add({ cents: 1 }), {
      undo: tx => tx.get(Account, id).add({ cents: -1 }),
    })
    await ctx.step('charge', ({ key }) => callService(id, 'charge', key), {
      undo: (_, { key }) => callService(id, 'refund', key),
    })
    await ctx.step('confirm', async ({ key }) => {
      if (!(await callService(id, 'confirm', key))) throw new Impossible('declined')
    })
  },
})

/** The engine finds races in call stacks, which a minifier changes. */
const Reminder = workflow({
  type: 'reminders',
  async run(ctx) {
    await ctx.race([ctx.receive('reply').then(value => ({ value })), ctx.receive('reply'), ctx.sleep(1)])
    await ctx.step('remind', () => callService(ctx.key))
    return ctx.receive('reply', { timeoutMs: 0 })
  },
})

const surveyWith = (step: string) =>
  workflow({
    type: 'surveys',
    async run(ctx) {
      await ctx.step(step, () => true)
      await ctx.receive('reply')
    },
  })
const Survey = surveyWith('invite')

/** The first letter of a key is its tenant. */
const Print = saga({
  type: 'prints',
  steps: {
    print: {
      call: ({ id }: { id: string }) => callService('printer', id),
      queue: queue({ name: 'printers', concurrency: 2, perKey: { concurrency: 1 } }),
      queueKey: ({ id }: { id: string }) => id.charAt(0),
    },
  },
})

const Hourly = queue({ name: 'hourly', rate: { count: 2, perMs: 3_600_000 } })
const Digest = workflow({
  type: 'digests',
  run: ctx =>
    Promise.all(
      range(3).map(priority =>
        ctx.step('send', () => callService('digest', priority), { queue: Hourly, priority }),
      ),
    ),
})

export const workflows: Feature = {
  actors: [],
  runs: [Draft, Rental, Reminder, Survey, Print, Digest],
  cases: {
    async 'each operation runs once, and a stream resumes elsewhere'({ app, other }) {
      const id = 'drafted'
      let calls = 0
      provideService(id, () => `text ${++calls}`)
      await other.transaction(tx => tx.run(Draft, id))
      const stream = app.stream(Draft, id)
      const { value: first } = await stream.next()
      await stream.return()
      assert(first)
      const vote = (value: string): Promise<string> =>
        app.transaction(tx => tx.signal(Draft, id, 'vote', value, { id: value }))
      assert.deepEqual(
        [await vote('a'), await vote('a'), await vote('b')],
        ['accepted', 'duplicate', 'accepted'],
      )
      const values = [first.value]
      for await (const { value } of other.stream(Draft, id, { after: first.index })) values.push(value)
      assert.deepEqual(values, ['one', 'two'])
      assert.deepEqual(await app.run(Draft, id), { text: 'text 1', votes: ['a', 'b'], add: 10 })
      assert.deepEqual([calls, await app.get(Account, id).balance()], [1, 11])
    },
    async 'a receive that has lost a race takes no signal'({ app, other }) {
      const id = 'reminded'
      provideService(id, () => other.transaction(tx => tx.signal(Reminder, id, 'reply', 'yes', { id })))
      assert.equal(await app.run(Reminder, id), 'yes')
    },
    async 'a failed run is compensated, listed, and restarted with new keys'({ app, other }) {
      const id = 'rented'
      const [actions, keys]: [string[], string[]] = [[], []]
      provideService(id, (action: string, key: string) => {
        actions.push(action)
        keys.push(key)
        return actions.includes('refund')
      })
      await assert.rejects(app.run(Rental, id), Undone)
      await until(async () => (await app.sagas.list({ type: Rental, state: 'failed' })).runs[0]?.key === id)
      assert.equal(await app.get(Account, id).balance(), 0)
      // The run is skipped until its failure has been reported.
      await until(async () => (await app.sagas.restartAll(Rental)).restarted === 1)
      await other.run(Rental, id)
      assert.deepEqual(actions, ['quote', 'charge', 'confirm', 'refund', 'charge', 'confirm'])
      assert.deepEqual(
        keys.map(key => keys.indexOf(key)),
        [0, 1, 2, 1, 4, 5],
      )
      assert.equal(await app.get(Account, id).balance(), 1)
    },
    async 'a reader lists open runs, and checks them against new code'({ app, connectReader }) {
      await app.transaction(tx => tx.run(Survey, 'open'))
      const reader = await connectReader()
      await until(async () => (await reader.sagas.list({ type: Survey, state: 'waiting' })).runs.length === 1)
      assert.deepEqual(await reader.sagas.check(Survey), { checked: 1, incompatible: 0, problems: [] })
      const { problems } = await reader.sagas.check(surveyWith('remind'))
      assert.match(problems[0]?.message ?? '', /invite.*remind|remind.*invite/s)
      await reader.close()
    },
    async 'a queue limits all workers, and keeps the order of each key'({ app, other }) {
      const ids = ['a1', 'a2', 'a3', 'b1', 'c1']
      const started: string[] = []
      const release = Promise.withResolvers<void>()
      provideService('printer', (id: string) => {
        started.push(id)
        return release.promise
      })
      for (const [index, id] of ids.entries())
        await (index % 2 ? app : other).transaction(tx => tx.run(Print, id, { id }))
      await until(() => started.length >= 2)
      const status = (await app.sagas.queues()).find(({ name }) => name === 'printers')
      assert.deepEqual([status?.running, status?.ready, status?.depth], [2, 0, 3])
      assert.equal(new Set(started.map(id => id.charAt(0))).size, 2)
      release.resolve()
      await Promise.all(ids.map(id => app.run(Print, id, { id })))
      assert.deepEqual(
        started.toSorted((a, b) => a.charCodeAt(0) - b.charCodeAt(0)),
        ids,
      )
    },
    async 'a rate limit admits the highest priorities'({ app }) {
      const sent = new Set<number>()
      provideService('digest', (priority: number) => void sent.add(priority))
      await app.transaction(tx => tx.run(Digest, 'throttled'))
      await until(async () => (await app.sagas.history(Digest, 'throttled')).steps.length >= 2)
      const status = (await app.sagas.queues()).find(({ name }) => name === Hourly.name)
      assert.deepEqual([status?.admitted, status?.depth, sent], [2, 1, new Set([1, 2])])
    },
  },
}
