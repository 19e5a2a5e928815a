import { AsyncLocalStorage } from 'node:async_hooks'
import { expect, test } from 'vitest'
import { play, playGroups } from '../../app.fixture.ts'
import type { App } from '../../application/application.ts'
import { counter } from '../model/actors/counter.ts'
import { actor } from '../model/actors/definition.ts'
import type { Transaction } from '../model/transaction.ts'

const request = new AsyncLocalStorage<number>()
const edit = (doc: { edits: number }): number | undefined => {
  doc.edits++
  return request.getStore()
}
const Doc = actor({
  type: 'docs',
  state: () => ({ edits: 0 }),
  index: { all: (): boolean => true },
  on: { edit },
})
const Counted = actor({ type: 'counted', state: () => ({ edits: 0, views: counter() }), on: { edit } })

const calls: ((tx: Transaction) => Promise<number | undefined>)[] = [
  tx => tx.get(Doc, 'hot').edit(),
  tx => tx.get(Counted, 'hot').edit(),
  async tx => {
    await tx.take(Doc, 'all', false, { validate: true })
    return (await tx.take(Doc, 'all', true))?.edit()
  },
]

async function contend({ apps }: { apps: readonly App[] }): Promise<void> {
  for (const [kind, call] of calls.entries()) {
    let attempts = 0
    const foreign: unknown[] = []
    const run = (user: number | undefined, at: number): Promise<void> => {
      const app = apps[at % 2] as App
      const body = async (tx: Transaction): Promise<void> => {
        attempts++
        foreign.push(...[request.getStore(), await call(tx), request.getStore()].filter(one => one !== user))
      }
      const start = (): Promise<void> =>
        at % 3 === 0 ? app.once(`${kind} ${at}`, body) : app.transaction(body)
      return user === undefined ? start() : request.run(user, start)
    }
    const users = [1, 2, 3, undefined, 5, 6]
    await Promise.all(users.map(run))
    expect(foreign).toEqual([])
    expect(attempts).toBeGreaterThan(users.length)
  }
}

test('[TB20] contended transactions keep their contexts in one group', () => play([Doc, Counted], contend))

test('[TB20] contended transactions keep their contexts in five groups', () =>
  playGroups(() => [Doc, Counted], contend))
