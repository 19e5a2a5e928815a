import { AsyncLocalStorage } from 'node:async_hooks'
import { expect, test } from 'vitest'
import { play } from '../app.fixture.ts'
import { actor } from '../model/actors/definition.ts'
import { saga } from '../model/sagas/definition.ts'
import { Impossible } from '../model/sagas/errors.ts'

test('[SG34] saga code and timers see the context of neither a caller nor `join`', async () => {
  const user = new AsyncLocalStorage<string>()
  const seen = new Set<string>()
  const see = (what: string) => (): void => void seen.add(`${what}: ${user.getStore()}`)
  const Tally = actor({
    type: 'tallies',
    state: () => ({ count: 0 }),
    timers: { ring: see('timer') },
    on: { add: tally => ++tally.count, arm: (_tally, _, { timer }) => timer('ring', 10) },
  })
  const Order = saga({
    type: 'orders',
    steps: {
      // The shared actor causes conflicts, so changes are repeated in the batches of other callers.
      hold: { change: tx => tx.get(Tally, 'hot').add().then(see('change')), undo: { change: see('undo') } },
      charge: { when: () => see('when')() === undefined, call: see('call'), undo: { call: see('refund') } },
      ship: { call: () => Promise.reject(new Impossible('sold out')) },
    },
    onFailure: see('onFailure'),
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
  const kinds = ['change', 'undo', 'when', 'call', 'refund', 'onFailure', 'timer']
  expect(seen).toEqual(new Set(kinds.map(what => `${what}: undefined`)))
})
