import { StorageError } from '@synod/runtime/protocol'
import { TestRows } from '@synod/runtime/testing'
import { expect, test } from 'vitest'
import { entries } from '../map-machine.fixture.ts'
import { aReplica, type Replica } from '../replica.fixture.ts'
import { bytesToImport, importSegments } from './import.ts'
import {
  apply,
  commit,
  loadAsRelease,
  machine,
  puts,
  releasedRows,
  segmentKeys,
  upgrading,
} from './mirror.fixture.ts'

/** Has replaced and deleted keys, in many segments. */
function filled(): Replica {
  const replica = upgrading({ chunkBytes: 40 })
  commit(replica, ...puts(30, 'first'), { key: 'u/a', value: 1 })
  commit(replica, ...puts(10, 'second'), { key: 't/20' })
  return replica
}

function released(): TestRows {
  const rows = new TestRows(releasedRows(filled().rows))
  rows.files.budget = { cacheBytes: 0, dirtyBytes: 60 }
  return rows
}

const hasImported = ({ started }: Replica) => started.notes.some(({ name }) => name === 'imported segments')

test('[LG2] segments are imported once, with exact counts', () => {
  const replica = upgrading({}, released())
  expect([hasImported(replica), replica.state.host.store.size]).toEqual([true, 30])
  expect(entries(replica)).toEqual(entries(filled()))
  for (const value of [1, 2]) {
    replica.restart()
    expect(hasImported(replica)).toBe(false)
    commit(replica, { key: 'later', value })
  }
})

test('[LG2] a replica adopts the file that its node has imported', () => {
  const rows = released()
  const total = bytesToImport(rows, rows.files)
  expect(Math.max(...importSegments(rows, rows.files, machine, 'id'))).toBeLessThanOrEqual(total)
  expect(bytesToImport(rows, rows.files)).toBe(0)
  const replica = upgrading({}, rows)
  expect([hasImported(replica), entries(replica)]).toEqual([false, entries(filled())])
})

test.each<[string, (replica: Replica) => void]>([
  ['is missing', ({ rows }) => rows.files.remove('1')],
  ['is corrupt', ({ rows }) => rows.files.corrupt('1')],
  [
    'is ahead',
    replica => {
      apply(replica, { key: 't/new', value: 1 })
      replica.out.flushState()
    },
  ],
  [
    'is behind after a rollback',
    ({ rows }) => {
      const earlier = filled()
      commit(earlier, { key: 't/1' }, { key: 't/new', value: 1 })
      for (const [key, value] of Object.entries(releasedRows(earlier.rows))) rows.save(key, value)
    },
  ],
  ['has another history', ({ rows }) => rows.save('state', { ...(rows.get('state') as object), digest: 1 })],
])('[LG2] a state file that %s is imported again', (_, change) => {
  const replica = filled()
  change(replica)
  replica.restart()
  expect([hasImported(replica), replica.rows.files.names()]).toEqual([true, ['1']])
  expect({ applied: replica.state.host.applied, entries: entries(replica) }).toEqual(
    loadAsRelease(replica.rows),
  )
})

test('[LG2] a state that the earlier release has erased does not come back', () => {
  const replica = filled()
  replica.rows.erase('state')
  replica.restart()
  expect([entries(replica), replica.rows.keys(), replica.rows.files.names()]).toEqual([[], [], []])
})

test.each(['crash', 'full disk'])('[LG3] a %s at any write of an import loses nothing', fault => {
  const counting = released()
  let writes = 0
  counting.files.disk = { writeError: () => void writes++ }
  const expected = entries(upgrading({}, counting))
  expect(writes).toBeGreaterThan(8)
  for (let failing = 0; failing < writes; failing++) {
    const rows = released()
    const before = rows.toObject()
    let atCrash = rows.files
    let written = 0
    rows.files.disk = {
      writeError() {
        if (written++ < failing) return undefined
        atCrash = rows.files.copy()
        return new StorageError('the disk is full')
      },
    }
    expect(() => upgrading({}, rows)).toThrow('the disk is full')
    expect(rows.toObject()).toEqual(before)
    expect(rows.files.open('1').page({ from: '', maxRows: 1, maxBytes: 1 }).keys).toEqual([])
    rows.files.disk = {}
    if (fault === 'crash') Object.assign(rows, { files: atCrash })
    const replica = upgrading({}, rows)
    expect([entries(replica), replica.state.host.store.size]).toEqual([expected, expected.length])
  }
})

test('[LG2] rows of single keys, as format 4 has them, are imported and become segments', () => {
  const state = { generation: 1, applied: 7, index: 9, timeMs: 5, digest: 77 }
  const rows = new TestRows({ state, 'g1/t/a': 1, 'g1/b': { x: [2] }, 'g2/half': 'an unfinished snapshot' })
  const replica = upgrading({}, rows)
  expect([segmentKeys(rows), rows.keys({ from: 'g', to: 'h' })]).toEqual([['seg1/000000000000'], []])
  replica.restart()
  commit(replica, { key: 't/a', value: 2 })
  expect(Object.fromEntries(entries(replica))).toEqual({ b: { x: [2] }, 't/a': 2 })
  expect(loadAsRelease(rows)).toEqual({ applied: 8, entries: entries(replica) })
})

test.each([[[]], [['u']], [['t', 'u']]])(
  '[LG2] a machine with the tables %j imports all rows',
  (tables: string[]) => {
    const replica = aReplica({ ...machine, tables, diskTables: tables }, released()) as unknown as Replica
    expect([entries(replica), replica.state.host.store.size]).toEqual([entries(filled()), 30])
  },
)
