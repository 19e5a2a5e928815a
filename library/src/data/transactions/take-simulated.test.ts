/** Couriers who are taken under faults, and planted bugs that this must find. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Operation } from '@synod/actors'
import { IndefiniteError, Unavailable } from '@synod/cluster/client/errors.ts'
import { afterEach, describe, expect, test, vi } from 'vitest'
import type { App } from '../../application/application.ts'
import { simulate } from '../../hosts/simulation/simulate.ts'
import { Barriers } from '../groups/barriers.ts'
import { Draft } from '../model/actors/draft.ts'
import { Courier } from '../queries/courier.fixture.ts'
import { Indexes } from '../replica/indexes.ts'

const couriers = ['ann', 'bob', 'cem', 'dee']
const rounds = 4

/** Tries until it succeeds. */
async function surely<T>(call: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await call()
    } catch (error) {
      if (!(error instanceof Unavailable || error instanceof IndefiniteError)) throw error
      await sleep(100)
    }
  }
}

/** There are as many callers as couriers, and each has one at most. So one is free whenever somebody asks. */
async function deliver(app: App, options: { validate?: boolean }) {
  await Promise.all(couriers.map(key => surely(() => app.get(Courier, key).start({ zone: 'north' }))))
  const caller = async (name: string) => {
    for (let round = 0; round < rounds; round++) {
      const order = `${name}/${round}`
      const take = app.transaction(async tx => {
        const courier = await tx.take(Courier, 'free', 'north', options)
        await courier?.assign({ order })
        return courier?.key ?? 'nobody'
      })
      const key = await take.catch(() => 'not known')
      expect(key).not.toBe('nobody')
      const sent = await surely(() => app.find(Courier, 'order', order))
      expect(sent).toHaveLength(key === 'not known' ? Math.min(1, sent.length) : 1)
      await sleep(50 * Math.random())
      await Promise.all(sent.map(one => surely(() => app.get(Courier, one.key).finish({ order }))))
    }
  }
  await Promise.all(couriers.map(caller))
}

async function allAreFree(app: App) {
  expect(await app.find(Courier, 'free', 'north')).toHaveLength(couriers.length)
}

const play = (seeds: number, options = {}) =>
  simulate({ actors: [Courier], seeds }, app => deliver(app, options), allAreFree)

describe('couriers who are taken under faults', () => {
  afterEach(() => {
    vi.restoreAllMocks()
  })

  test('[AP51] [AP53] have one order each, and nobody misses one who is free', () => play(50))

  test.each<[string, () => void]>([
    [
      'a process does not wait for its replica',
      () => vi.spyOn(Barriers.prototype, 'pass').mockResolvedValue(0),
    ],
    [
      'an index lacks an actor',
      () => {
        const { candidates } = Indexes.prototype
        vi.spyOn(Indexes.prototype, 'candidates').mockImplementation(function (this: Indexes, ...args) {
          const { type, keys } = candidates.apply(this, args)
          return { type, keys: range => [...keys(range)].filter(key => key !== 'dee') }
        })
      },
    ],
    [
      'a commit does not check what was taken',
      () => {
        const { operations } = Draft.prototype
        vi.spyOn(Draft.prototype, 'operations').mockImplementation(function (this: Draft) {
          const unchecked = (one: Operation) => (one.op === 'put' ? { ...one, version: undefined } : one)
          return operations.call(this).map(unchecked) as Operation[]
        })
      },
    ],
  ])('[AP51] [AP53] break these promises if %s', async (_, plant) => {
    plant()
    // The query that validates an empty take would find the actor that its search has missed.
    await expect(play(50, { validate: false })).rejects.toThrow(/^seed .*: expected/)
  })
})
