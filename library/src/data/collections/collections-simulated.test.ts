import { IndefiniteError, Unavailable } from '@synod/cluster/client/errors.ts'
import { expect, test } from 'vitest'
import type { App } from '../../application/application.ts'
import { simulate } from '../../hosts/simulation/simulate.ts'
import { saga } from '../../runs/journal/definition.ts'
import { Chat, numbers, readAll } from './chat.fixture.ts'

const Announce = saga({
  type: 'announcements',
  steps: { post: { change: (tx, { id }: { id: number }) => tx.get(Chat, 'main').post(id) } },
})

const writers: readonly ((app: App, id: number) => Promise<unknown>)[] = [
  (app, id) => app.get(Chat, 'main').post(id),
  (app, id) => app.run(Announce, `${id}`, { id }),
  (app, id) =>
    app.once(`${id}`, async tx => {
      await tx.get(Chat, 'main').post(id)
      await tx.get(Chat, 'latest').remove()
      await tx.get(Chat, 'latest').postAll([id, id])
    }),
]

async function write(app: App, id: number) {
  try {
    await writers[id % 3]?.(app, id)
    return [1]
  } catch (error) {
    if (error instanceof IndefiniteError) return [0, 1]
    if (error instanceof Unavailable) return [0]
    throw error
  }
}

test.each([{}, { replicas: 3 }, { replicas: 3, clients: 2 }])(
  '[CO2] calls, sagas and transactions append once under faults: %o',
  layout =>
    simulate(
      { actors: [Chat], runs: [Announce], seeds: 10, ...layout },
      async app => {
        const allowedCounts: number[][] = []
        for (const round of numbers(3))
          allowedCounts.push(...(await Promise.all(numbers(9, round * 9).map(id => write(app, id)))))
        return allowedCounts
      },
      async (app, allowedCounts) => {
        const log = (await readAll(app, 'main')) as number[]
        for (const [id, allowed] of allowedCounts.entries())
          expect(allowed).toContain(log.filter(entry => entry === id).length)
        // Failed writes satisfy the check above, so each writer must have succeeded at least once.
        const acknowledged = log.filter(id => !allowedCounts[id]?.includes(0))
        expect(new Set(acknowledged.map(id => id % 3))).toEqual(new Set(writers.keys()))
        const last = log.findLast(id => id % 3 === 2)
        expect(await readAll(app, 'latest')).toEqual(last === undefined ? [] : [last, last])
      },
    ),
)
