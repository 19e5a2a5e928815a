import assert from 'node:assert/strict'
import { actor, collection } from '@synod/library'
import { type Feature, range, repeat } from '../case.ts'

export const Ledger = actor({
  type: 'ledgers',
  alwaysStore: true,
  state: () => ({ lines: collection<number>() }),
  on: {
    append: ({ lines }) => void lines.append(lines.length),
    clear: ({ lines }) => lines.clear(),
  },
})

export const collections: Feature = {
  actors: [Ledger],
  cases: {
    async 'concurrent appends are read in order, with cursors that any caller accepts'({ app, other }) {
      await Promise.all([
        repeat(3, 2, () => app.get(Ledger, 'pages').append()),
        repeat(3, 2, () => other.transaction(tx => tx.get(Ledger, 'pages').append())),
      ])
      const first = await app.entries(Ledger, 'pages', 'lines', { limit: 7 })
      const second = await other.entries(Ledger, 'pages', 'lines', { after: first.next })
      assert.deepEqual(
        [...first.entries, ...second.entries],
        range(12).map(index => ({ index, value: index })),
      )
      assert.equal(second.next, undefined)
    },
    async 'clear hides the entries, and invalidates cursors'({ app, other }) {
      await repeat(2, 1, () => app.get(Ledger, 'cleared').append())
      const { next } = await other.entries(Ledger, 'cleared', 'lines', { limit: 1 })
      await app.get(Ledger, 'cleared').clear()
      await assert.rejects(other.entries(Ledger, 'cleared', 'lines', { after: next }), RangeError)
      assert.deepEqual((await other.entries(Ledger, 'cleared', 'lines')).entries, [])
    },
  },
}
