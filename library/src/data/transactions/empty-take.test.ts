import { describe, expect, test } from 'vitest'
import type { App } from '../../application/application.ts'
import { actor } from '../model/actors/definition.ts'
import type { TakeOptions, Transaction } from '../model/transaction.ts'
import { deploy } from '../queries/deployments.fixture.ts'

const Cart = actor({ type: 'carts', state: () => ({ user: '' }), index: { user: 'user' } })
const Task = actor({ type: 'tasks', state: () => ({ isOpen: true }), index: { isOpen: 'isOpen' } })
const Worker = actor({
  type: 'workers',
  state: () => ({ polls: 0 }),
  on: { poll: worker => void worker.polls++ },
})
const actors = [Cart, Task, Worker]

describe.each([
  ['one group', {}],
  ['five groups', { replicas: 3 }],
])('with %s', (_, layout) => {
  const options = { actors, ...layout }

  test('[VD5] concurrent members and clients create one actor, unless they turn the check off', () =>
    deploy(options, async ({ members, connect }) => {
      const apps = [...members, connect({ actors }), connect({ actors })]
      const cartsOf = async (user: string, takeOptions?: TakeOptions): Promise<number> => {
        const open = async (tx: Transaction, key: string): Promise<void> => {
          if (!(await tx.take(Cart, 'user', user, takeOptions))) await tx.get(Cart, key).create({ user })
        }
        await Promise.all(apps.map((app, at) => app.transaction(tx => open(tx, `${user}${at}`))))
        await Promise.all(apps.map((app, at) => app.once(`${user}${at}`, tx => open(tx, `${at}${user}`))))
        return members[0].count(Cart, 'user', user)
      }
      expect(await cartsOf('ann')).toBe(1)
      expect(await cartsOf('bob', { validate: false })).toBeGreaterThan(1)
    }))

  test('[VD5] a match that appears before the commit restarts only a transaction that writes', () =>
    deploy(options, async ({ members: [app, other] }) => {
      for (const user of ['reader', 'writer']) {
        const empty = Promise.withResolvers<void>()
        const created = empty.promise.then(() => other.get(Cart, user).create({ user }))
        const key = await app.transaction(async tx => {
          const cart = await tx.take(Cart, 'user', user)
          empty.resolve()
          await created
          if (user === 'writer') await tx.get(Worker, 'w').poll()
          return cart?.key
        })
        expect(key).toBe(user === 'writer' ? user : undefined)
      }
    }))

  test('[VD6] only a repeated conflict makes the writers of the value wait', () =>
    deploy(options, async ({ members: [app, other], environment }) => {
      const starts = [1, 2, 3].map(() => Promise.withResolvers<void>())
      const writes = starts.map(async ({ promise }, at) => {
        await promise
        await other.get(Cart, `c${at}`).create({ user: 'ann' })
        await other.get(Cart, `c${at}`).update({ user: 'bob' })
        return 'written'
      })
      const outcomes: unknown[] = []
      await app.transaction(async tx => {
        await tx.take(Cart, 'user', 'ann')
        starts[outcomes.length]?.resolve()
        outcomes.push(await Promise.race([writes[outcomes.length], environment.sleep(200)]))
        await tx.get(Worker, 'w').poll()
      })
      expect(outcomes).toEqual(['written', 'written', undefined])
      await Promise.all(writes)
    }))

  test('[VD5] workers that write at every poll finish each task once, while producers keep adding', () =>
    deploy(options, async ({ members, connect, environment }) => {
      const apps = [...members, connect({ actors })]
      const done: string[] = []
      const work = async (app: App, name: number): Promise<void> => {
        while (done.length < 30) {
          const key = await app.transaction(async tx => {
            const task = await tx.take(Task, 'isOpen', true)
            await task?.update({ isOpen: false })
            await tx.get(Worker, `w${name}`).poll()
            return task?.key
          })
          if (key === undefined) await environment.sleep(20)
          else done.push(key)
        }
      }
      const produce = async (app: App, name: number): Promise<void> => {
        for (let n = 0; n < 15; n++) await app.get(Task, `t${name}-${n}`).create({})
      }
      await Promise.all([...apps.map(work), ...members.slice(0, 2).map(produce)])
      expect([done.length, new Set(done).size]).toEqual([30, 30])
    }))
})
