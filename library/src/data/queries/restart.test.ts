import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join as joinPath } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { join } from '../../hosts/join/join.ts'
import { actor } from '../model/actors/definition.ts'
import { range } from '../model/indexes/range.ts'

test('[OQ10] [AP54] after a restart, the first query uses a variable that was set after join', async () => {
  const data = mkdtempSync(joinPath(tmpdir(), 'synod-indexes-'))
  onTestFinished(() => rmSync(data, { recursive: true }))
  const run = async (limit: number, values: readonly number[]) => {
    const Item = actor({
      type: 'items',
      state: () => ({ n: 0 }),
      index: { above: item => item.n > settings.limit },
      on: { set: (item, n: number) => void Object.assign(item, { n }) },
    })
    const app = await join({ actors: [Item], data, deadlineMs: 60_000 })
    const settings: { limit: number } = { limit }
    try {
      for (const n of values) await app.get(Item, `${n}`).set(n)
      return (await app.find(Item, 'above', range({ gte: true }), { reverse: true })).map(({ key }) => key)
    } finally {
      await app.leave()
    }
  }
  expect(await run(2, [1, 2, 3])).toEqual(['3'])
  expect(await run(1, [])).toEqual(['3', '2'])
})
