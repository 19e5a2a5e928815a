import { afterEach, describe, expect, it } from 'vitest'
import { actorId, nodeId } from '../../address.ts'
import { seededRandom } from '../../simulation/random.ts'
import { cleanUp, later, look, newFolder, settle, tamper } from '../sqlite/sqlite.fixture.ts'
import { openSqlite, type SqliteStorage } from '../sqlite/sqlite.ts'
import { StorageError, type Write } from '../storage.ts'

afterEach(cleanUp)

const actors = [actorId('acceptor', 'a'), actorId('learner', 'a')]
const tiny = { journalBytes: 600, moveBytes: 300, rowsPerCommit: 3 }

const allKeys = Array.from({ length: 20 }, (_, at) => `k${at}`)

type Model = Map<string, Map<string, unknown>>

function drawKey(random: () => number): string {
  return allKeys[Math.floor(random() * allKeys.length)] ?? 'k0'
}

function draw(random: () => number, turn: number): Write[] {
  const writes: Write[] = []
  for (let i = Math.floor(random() * 6); i >= 0; i--) {
    const actor = actors[Math.floor(random() * actors.length)] ?? actorId('acceptor', 'a')
    const key = drawKey(random)
    const dice = random()
    if (dice < 0.7) writes.push({ actor, key, value: { turn, i } })
    else if (dice < 0.85) writes.push({ actor, erase: key })
    else writes.push({ actor, erase: { from: key, to: drawKey(random) } })
  }
  return writes
}

function apply(model: Model, writes: readonly Write[]): void {
  for (const write of writes) {
    const rows = model.get(write.actor) ?? new Map<string, unknown>()
    model.set(write.actor, rows)
    if ('key' in write) rows.set(write.key, write.value)
    else if (typeof write.erase === 'string') rows.delete(write.erase)
    else for (const key of rows.keys()) if (key >= write.erase.from && key < write.erase.to) rows.delete(key)
  }
}

function expectEqual(store: SqliteStorage, model: Model): void {
  for (const actor of actors) {
    const expected = [...(model.get(actor) ?? [])].sort(([a], [b]) => (a < b ? -1 : 1))
    expect([...store.rows(actor).entries()]).toEqual(expected)
    expect([...store.rows(actor).entries({ from: 'k1', to: 'k2' })]).toEqual(
      expected.filter(([key]) => key >= 'k1' && key < 'k2'),
    )
    const rows = store.rows(actor)
    for (const key of allKeys) expect(rows.get(key), key).toEqual(model.get(actor)?.get(key))
    expect(rows.get('absent')).toBeUndefined()
  }
  expect(store.actors()).toEqual(actors.filter(actor => (model.get(actor)?.size ?? 0) > 0))
}

function refusal(open: () => unknown): string {
  try {
    open()
  } catch (error) {
    if (error instanceof StorageError) return error.message
    throw error
  }
  throw new Error('it was not refused')
}

describe('the journal', () => {
  it('[ST29] rows read the same from the journal and the table, while turns move and after every reopening', () => {
    const random = seededRandom(7).next
    const folder = newFolder()
    const model: Model = new Map()
    let store = openSqlite(folder, { limits: tiny })
    later(() => store.close())
    for (let turn = 1; turn <= 300; turn++) {
      const writes = draw(random, turn)
      store.commit(turn, writes)
      apply(model, writes)
      if (turn % 7 === 0) expectEqual(store, model)
      if (turn % 50 !== 0) continue
      store.close()
      const readOnly = openSqlite(folder, { readOnly: true })
      expectEqual(readOnly, model)
      readOnly.close()
      store = openSqlite(folder, { limits: tiny })
      expect(store.turn()).toBe(turn)
      expectEqual(store, model)
    }
  })

  it('[ST33] a large turn goes directly into the table, between turns that do not', () => {
    const random = seededRandom(8).next
    const folder = newFolder()
    const model: Model = new Map()
    const limits = { ...tiny, turnBytes: 60 }
    let store = openSqlite(folder, { limits })
    later(() => store.close())
    const seen = { straight: 0, journal: 0 }
    for (let turn = 1; turn <= 300; turn++) {
      const writes = draw(random, turn)
      const heard = { incarnation: 'x', turn }
      store.commit(turn, writes, turn % 5 === 0 ? new Map([[nodeId('n2'), heard]]) : undefined)
      apply(model, writes)
      if (store.journalBytes === 0) seen.straight++
      else seen.journal++
      if (turn % 7 === 0) expectEqual(store, model)
      if (turn % 25 !== 0) continue
      store.close()
      store = openSqlite(folder, { limits })
      expect([store.turn(), store.sightings().get(nodeId('n2'))]).toEqual([turn, heard])
      expectEqual(store, model)
    }
    expect(Math.min(seen.straight, seen.journal)).toBeGreaterThan(50)
  })

  it('[ST33] a turn may be larger than a row; a row that is too large is named, and nothing is written', () => {
    const folder = newFolder()
    const store = openSqlite(folder, { limits: { turnBytes: 500, rowBytes: 1_000 } })
    later(() => store.close())
    const [actor] = actors as [ReturnType<typeof actorId>]
    const rows = (length: number) =>
      ['k1', 'k2', 'k3'].map(key => ({ actor, key, value: 'v'.repeat(length) }))
    store.commit(1, rows(900))
    expect(refusal(() => store.commit(2, rows(1_100)))).toMatch(
      /row "k1" of actor acceptor\/a has 1103 bytes/,
    )
    expect([store.turn(), [...store.rows(actor).entries()].length]).toEqual([1, 3])
    store.commit(2, [{ actor, erase: 'k1' }])
    expect([...store.rows(actor).entries()]).toHaveLength(2)
  })

  it('[ST34] large rows lie apart, even those of format 5, and are removed when replaced', () => {
    const folder = newFolder()
    const limits = { turnBytes: 0, largeBytes: 1_000 }
    const store = openSqlite(folder, { limits })
    const [actor] = actors as [ReturnType<typeof actorId>]
    const large = ['a', 'b', 'c', 'd'].map(key => ({ actor, key, value: key.repeat(3 << 20) }))
    store.commit(1, [...large, { actor, key: 'small', value: 1 }])
    store.close()
    const apart = () => look(store.file, 'SELECT key FROM large ORDER BY key')
    const among = () => look(store.file, "SELECT key FROM rows WHERE typeof(value) = 'blob'")
    expect([apart(), among()]).toEqual([['a', 'b', 'c', 'd'], ['small']])
    tamper(
      store.file,
      `UPDATE rows SET value = (SELECT large.value FROM large WHERE id = rows.value) WHERE key <> 'small';
       DROP TABLE large; PRAGMA user_version = 5`,
    )
    const again = openSqlite(folder, { limits })
    later(() => again.close())
    expect([...again.rows(actor).entries()].map(([key]) => key)).toEqual(['a', 'b', 'c', 'd', 'small'])
    expect(again.rows(actor).get('b')).toBe(large[1]?.value)
    const range = { from: 'c', to: 'e' }
    again.commit(2, [
      { actor, key: 'a', value: 2 },
      { actor, erase: 'b' },
      { actor, erase: range },
    ])
    again.close()
    expect([apart(), among()]).toEqual([[], ['a', 'small']])
  })

  it('[ST30] an open empties the journal, and commits keep it within twice its limit', () => {
    const folder = newFolder()
    const store = openSqlite(folder, { limits: { journalBytes: 20_000, moveBytes: 5_000, rowsPerCommit: 1 } })
    later(() => store.close())
    const value = 'v'.repeat(1_000)
    for (let turn = 1; turn <= 200; turn++) {
      const writes = Array.from({ length: 10 }, (_, i) => ({
        actor: actors[0] as never,
        key: `${turn}.${i}`,
        value,
      }))
      store.commit(turn, writes)
      expect(store.journalBytes).toBeLessThan(20_000 * 2 + 11_000)
    }
    store.close()
    settle(folder)
    const reopened = openSqlite(folder, { readOnly: true })
    later(() => reopened.close())
    expect(reopened.journalBytes).toBe(0)
    expect([...reopened.rows(actors[0] as never).entries()]).toHaveLength(2_000)
  })

  it('[ST30] turns that erase ranges of the table move a few at a time', () => {
    const folder = newFolder()
    const [actor, other] = [actorId('acceptor', 'a'), actorId('learner', 'a')]
    const key = (at: number) => `k${String(at).padStart(3, '0')}`
    const first = openSqlite(folder)
    first.commit(
      1,
      Array.from({ length: 100 }, (_, at) => ({ actor, key: key(at), value: at })),
    )
    first.close()
    const store = openSqlite(folder, { limits: { journalBytes: 20_000 } })
    later(() => store.close())
    for (let at = 0; at < 100; at++)
      store.commit(2 + at, [{ actor, erase: { from: key(at), to: key(at + 1) } }])
    const erasing = store.journalBytes
    store.commit(102, [{ actor: other, key: 'full', value: 'v'.repeat(20_000) }])
    const full = store.journalBytes
    store.commit(103, [{ actor: other, key: 'next', value: 1 }])
    expect(store.journalBytes).toBeLessThan(full)
    expect(store.journalBytes).toBeGreaterThan(20_000 + 0.8 * erasing)
    expect([...store.rows(actor).entries()]).toEqual([])
  })

  it('[ST29] the sightings of a turn outlive its rows when later turns overwrite the rows', () => {
    const folder = newFolder()
    const store = openSqlite(folder, { limits: tiny })
    const [a] = actors as [ReturnType<typeof actorId>]
    const n2 = nodeId('n2')
    for (let turn = 1; turn <= 100; turn++) {
      const heard = turn === 1 ? { incarnation: 'x', turn: 1 } : { incarnation: 'x', turn: 50 }
      const isHeard = turn === 1 || turn === 50
      store.commit(turn, [{ actor: a, key: 'k', value: turn }], isHeard ? new Map([[n2, heard]]) : undefined)
      expect(store.journalBytes).toBeLessThan(3 * tiny.journalBytes)
    }
    store.close()
    const after = openSqlite(folder, { limits: tiny })
    later(() => after.close())
    expect(after.sightings()).toEqual(new Map([[n2, { incarnation: 'x', turn: 50 }]]))
    expect(after.rows(a).get('k')).toBe(100)
  })

  it('[ST31] a damaged, missing or wrong turn is refused with its number and everything known about it', () => {
    const other = '(SELECT entry FROM journal WHERE turn = 3)'
    const changes: [change: string, words: RegExp][] = [
      [
        'UPDATE journal SET crc = crc + 1',
        /turn 2 is corrupt in the journal \(its checksum does not match; .*acceptor\/a/,
      ],
      ['UPDATE journal SET crc = crc | 4096', /turn 2 is corrupt in the journal/],
      [
        "UPDATE journal SET entry = replace(entry, 'v', 'w')",
        /turn 2 is corrupt in the journal \(it is not a binary value/,
      ],
      [
        "UPDATE journal SET entry = CAST(replace(entry, 'v', 'w') AS BLOB)",
        /the row "k" of actor acceptor\/a/,
      ],
      [
        "UPDATE journal SET entry = CAST(replace(entry, 'v', 'iii') AS BLOB)",
        /turn 2 is corrupt in the journal/,
      ],
      [`UPDATE journal SET entry = ${other}, crc = (SELECT crc FROM journal WHERE turn = 3)`, /turn 2 is/],
      ['DELETE FROM journal', /turn 2 is missing/],
    ]
    for (const [change, words] of changes) {
      const folder = newFolder()
      const store = openSqlite(folder)
      for (let turn = 1; turn <= 3; turn++)
        store.commit(turn, [{ actor: actors[0] as never, key: 'k', value: `v${turn}` }])
      store.close()
      tamper(store.file, `${change} WHERE turn = 2`)
      const refused = refusal(() => openSqlite(folder))
      expect(refused).toMatch(words)
      expect(refused).toMatch(/^[^\n]*turn 2 .*the node recovers from its peers.*$/)
      expect(refused).toContain(store.file)
    }
  })
})
