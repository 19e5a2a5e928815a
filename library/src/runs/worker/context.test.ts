import { AsyncLocalStorage } from 'node:async_hooks'
import { expect, test } from 'vitest'
import { play } from '../../app.fixture.ts'
import { actor } from '../../data/model/actors/definition.ts'
import { play as playCluster } from '../../data/timers/cluster.fixture.ts'
import { type StepContext, saga } from '../journal/definition.ts'
import { Impossible } from '../journal/errors.ts'
import { queue } from '../queues/model/definition.ts'
import { workflow } from '../workflows/model/definition.ts'

const user = new AsyncLocalStorage<string>()
const currentUser = (): string => user.getStore() ?? 'none'

test('[SG34] saga code sees the context of its own caller, and timers see none', async () => {
  const seen = new Set<string>()
  const see = (what: string, key: string): void => void seen.add(`${what} of ${key}: ${currentUser()}`)
  const Tally = actor({
    type: 'tallies',
    state: () => ({ count: 0 }),
    timers: { ring: (_tally, { key }) => see('timer', key) },
    on: { add: tally => ++tally.count, arm: (_tally, _, { timer }) => timer('ring', 10) },
  })
  const Order = saga({
    type: 'orders',
    steps: {
      // The shared actor causes conflicts, so changes are repeated in the batches of other callers.
      hold: {
        change: async (tx, _, key) => {
          await tx.get(Tally, 'hot').add()
          see('change', key)
        },
        undo: { change: (_tx, _, key) => see('undo', key) },
      },
      charge: {
        when: (_, key) => see('when', key) === undefined,
        call: (_, key) => see('call', key.split('/')[1] as string),
        undo: { call: (_, key) => see('refund', key.split('/')[1] as string) },
      },
      ship: { call: () => Promise.reject(new Impossible('sold out')) },
    },
    onFailure: ({ key }) => see('onFailure', key),
  })
  await user.run('joiner', () =>
    play(
      [Tally],
      async ({ apps: [app], environment }) => {
        const request = async (name: string): Promise<void> => {
          const undone = expect(app.run(Order, name)).rejects.toThrow('sold out')
          for (let round = 0; round < 5; round++) await app.transaction(tx => tx.get(Tally, 'hot').add())
          await Promise.all([undone, app.get(Tally, name).arm()])
        }
        await Promise.all(['ann', 'bob', 'cat'].map(name => user.run(name, request, name)))
        await environment.sleep(1_000)
      },
      [Tally],
      () => [Order],
    ),
  )
  const kinds = ['change', 'undo', 'when', 'call', 'refund', 'onFailure']
  const expected = ['ann', 'bob', 'cat'].flatMap(name => [
    ...kinds.map(what => `${what} of ${name}: ${name}`),
    `timer of ${name}: none`,
  ])
  expect(seen).toEqual(new Set(expected))
})

function failOnce({ attempt }: StepContext): string {
  if (attempt === 1) throw new Error('busy')
  return currentUser()
}

const Job = saga({
  type: 'jobs',
  steps: {
    first: { change: async () => currentUser() },
    limited: { concurrency: 1, call: async () => currentUser() },
    retried: { call: async (_args, _key, context) => failOnce(context) },
    queued: { queue: queue({ name: 'work', concurrency: 1 }), call: async () => currentUser() },
  },
})
const Flow = workflow({
  type: 'flows',
  async run(ctx) {
    const steps = [
      await ctx.step('retried', failOnce),
      await ctx.transaction('change', async () => currentUser()),
    ]
    return { steps, body: currentUser(), child: await ctx.child('child', Job, {}) }
  },
})
const jobOf = (name: string): object => ({ first: name, limited: name, retried: name, queued: name })
/** The members define nothing, so a single client runs every step. */
const onClient = { actors: [], runs: [], clients: 1 }

test('[SG34] retried, limited and queued steps keep the context of their caller', () =>
  playCluster(async ({ connect }) => {
    const app = connect({ runs: [Job] })
    const names = ['ann', 'bob', 'cat', 'dan']
    const runs = names.map(name => user.run(name, () => app.run(Job, name, {})))
    expect(await Promise.all(runs)).toEqual(names.map(jobOf))
  }, onClient))

test('[SG34] a caller that repeats a key does not pass its context to the saga', () =>
  playCluster(async ({ connect }) => {
    const app = connect({ runs: [Job] })
    const results = await Promise.all(['ann', 'bob'].map(name => user.run(name, () => app.run(Job, 'a', {}))))
    expect(results[1]).toEqual(results[0])
    expect([jobOf('ann'), jobOf('bob')]).toContainEqual(results[0])
    await user.run('ann', () => app.transaction(tx => tx.run(Job, 'b', {})))
    expect(await user.run('bob', () => app.run(Job, 'b', {}))).toEqual(jobOf('none'))
  }, onClient))

test('[SG34] the steps of a workflow have the context of its caller, but its function and children do not', () =>
  playCluster(async ({ connect }) => {
    const app = connect({ runs: [Job, Flow] })
    expect(await user.run('ann', () => app.run(Flow, 'a', {}))).toEqual({
      steps: ['ann', 'ann'],
      body: 'none',
      child: jobOf('none'),
    })
  }, onClient))

test('[SG34] a worker that starts after its caller has timed out has no context', () =>
  playCluster(async ({ connect, jump }) => {
    const seen: string[] = []
    const Late = saga({
      type: 'late',
      steps: {
        charge: {
          call: () => jump(0, 500),
          undo: { call: (_args, _key, context) => void seen.push(failOnce(context)) },
        },
      },
    })
    const app = connect({ runs: [Late] })
    await expect(user.run('ann', () => app.run(Late, 'a', {}, { withinMs: 100 }))).rejects.toMatchObject({
      name: 'Undone',
    })
    await jump(0, 5_000)
    expect(seen).toEqual(['none'])
  }, onClient))
