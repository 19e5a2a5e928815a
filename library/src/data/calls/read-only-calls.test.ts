import { expect, test, vi } from 'vitest'
import { play } from '../../app.fixture.ts'
import { actor } from '../model/actors/definition.ts'

test('a read-only method runs again only if the local row was stale', () => {
  const onRead = vi.fn((n: number) => n)
  const Cell = actor({
    type: 'cells',
    state: () => ({ n: 0 }),
    on: { next: cell => ++cell.n, value: cell => onRead(cell.n) },
  })
  return play([Cell], async ({ apps }) => {
    for (const writer of apps) {
      const written = await writer.get(Cell, 'a').next()
      onRead.mockClear()
      expect(await Promise.all(apps.map(app => app.get(Cell, 'a').value()))).toEqual(apps.map(() => written))
      expect(onRead.mock.calls.filter(([n]) => n === written)).toHaveLength(apps.length)
    }
  })
})
