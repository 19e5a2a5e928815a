import { afterEach, expect, it } from 'vitest'
import { actorId } from '../../address.ts'
import { cleanUp, later, newFolder } from './sqlite.fixture.ts'
import { openSqlite } from './sqlite.ts'

afterEach(cleanUp)

it('the space of erased rows is spare, and reused before the file grows', () => {
  const store = openSqlite(newFolder(), { limits: { journalBytes: 0 } })
  later(() => store.close())
  const actor = actorId('learner', 'a')
  const put = (turn: number) =>
    store.commit(turn, [{ actor, key: `${turn}`, value: new Uint8Array(1 << 20) }])
  put(1)
  put(2)
  const full = store.space()
  expect(full.usedBytes).toBeGreaterThan(2 << 20)
  store.commit(3, [{ actor, erase: { from: '0', to: '9' } }])
  store.commit(4, [{ actor, key: 'small', value: 1 }])
  expect(store.space().spareBytes).toBeGreaterThan(1 << 20)
  put(5)
  const { usedBytes, spareBytes } = store.space()
  expect(usedBytes + spareBytes).toBeLessThan(full.usedBytes + full.spareBytes + (1 << 19))
})
