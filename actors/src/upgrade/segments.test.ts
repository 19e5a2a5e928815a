import { StateCorrupt, StorageError } from '@synod/runtime/protocol'
import type { TestRows } from '@synod/runtime/testing'
import { expect, test, vi } from 'vitest'
import { GroupCopy } from '../replica/group-copy.ts'
import { entries, mapMachine, run } from '../replica/map-machine.fixture.ts'
import { aReplica, type Replica, settle } from '../replica/replica.fixture.ts'
import { fileRetainedAtStart } from '../replica/start.ts'
import type { StateMachine } from '../replicated/state-machine.ts'
import { bytesToImport, importSegments } from './import-segments.ts'
import { position, type Segment, saveSegment, segmentRows } from './segments.fixture.ts'

const machine = mapMachine as StateMachine
const numbers = Array.from({ length: 80 }, (_, number) => number)
const expected = [
  ...numbers.filter(n => n !== 20).map(n => [`t/${n}`, n < 10 ? 'second' : 'first']),
  ['u/a', 1],
].sort()

/** Has replaced and deleted keys, and segments that no `state` row commits. */
function released(): TestRows {
  const rows = segmentRows([
    ...numbers.map((n): Segment => [[`t/${n}`, 'first']]),
    [['u/a', 1], ['t/20']],
    numbers.slice(0, 10).map(n => [`t/${n}`, 'second']),
  ])
  saveSegment(rows, 2, 182, [['t/0', 'an unfinished flush']])
  saveSegment(rows, 3, 0, [['t/1', 'an unfinished snapshot']])
  rows.files.budget = { cacheBytes: 0, dirtyBytes: 200 }
  return rows
}

/** As a node does before its actors start. Returns whether it was necessary. */
function convert(rows: TestRows, schema = machine): boolean {
  const total = bytesToImport(rows, rows.files)
  if (total === 0) return false
  expect(Math.max(...importSegments(rows, rows.files, schema, 'id'))).toBeLessThanOrEqual(total)
  return true
}

function start(rows: TestRows, schema = machine): Replica {
  return aReplica(schema, rows) as unknown as Replica
}

/** As 0.3.0 to 0.7.0 leave them before the upgrade is finalized. */
function mirrored(): TestRows {
  const rows = released()
  convert(rows)
  rows.save('file', { name: '1', id: 'id', ...position })
  rows.save('mirror', { number: 2, segments: { first: 100, next: 182 }, heapBytes: 0 })
  return rows
}

test.each([[['t']], [[]], [['u']], [['t', 'u']]])(
  '[LG2] a machine with the tables %j imports all rows once, with exact counts',
  (tables: string[]) => {
    const [rows, schema] = [released(), { ...machine, tables, diskTables: tables }]
    expect([convert(rows, schema), convert(rows, schema)]).toEqual([true, false])
    const replica = start(rows, schema)
    expect(replica.state.host).toMatchObject({ ...position, store: { size: expected.length } })
    expect(entries(replica)).toEqual(expected)
  },
)

test('[LG2] a state without rows keeps its position', () => {
  const rows = segmentRows([])
  expect(convert(rows)).toBe(true)
  expect(start(rows).state.host).toMatchObject(position)
})

test('[LG2] a state file that matches the segments is kept', () => {
  const rows = mirrored()
  expect([convert(rows), fileRetainedAtStart(rows, rows.files)]).toEqual([false, '1'])
  expect(entries(start(rows))).toEqual(expected)
  expect(rows.get('mirror')).toBeUndefined()
})

const moved = (fields: object) => (rows: TestRows) =>
  rows.save('state', { ...(rows.get('state') as object), ...fields })

test.each<[string, (rows: TestRows) => void]>([
  ['is missing', rows => rows.files.remove('1')],
  ['is corrupt', rows => rows.files.corrupt('1')],
  ['is ahead', moved({ applied: 6 })],
  ['is behind after a rollback', moved({ applied: 8 })],
  ['has another history', moved({ digest: 1 })],
])('[LG2] a state file that %s is imported again', (_, change) => {
  const rows = mirrored()
  change(rows)
  saveSegment(rows, 2, 182, [['v', 1]])
  moved({ segments: 183 })(rows)
  const { applied } = rows.get('state') as typeof position
  expect([fileRetainedAtStart(rows, rows.files), convert(rows)]).toEqual([undefined, true])
  const replica = start(rows)
  expect([replica.state.host.applied, rows.files.names()]).toEqual([applied, ['1']])
  expect(entries(replica)).toEqual([...expected, ['v', 1]])
})

test('[LG2] a state that the earlier release has erased does not come back', () => {
  const rows = mirrored()
  rows.erase('state')
  expect([convert(rows), GroupCopy.ofRows('g', machine, rows).store.size]).toEqual([false, 0])
  expect([entries(start(rows)), rows.keys(), rows.files.names()]).toEqual([[], [], []])
})

test('[LG2] a backup of a stopped node reads the segments', () => {
  const copy = GroupCopy.ofRows('g', machine, released())
  expect([copy.position.slot, [...copy.store.scan()].sort()]).toEqual([position.applied, expected])
})

test.each(['crash', 'full disk'])('[LG3] a %s at any write of an import loses nothing', fault => {
  const counting = released()
  let writes = 0
  counting.files.disk = { writeError: () => void writes++ }
  convert(counting)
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
    expect(() => convert(rows)).toThrow('the disk is full')
    expect(rows.toObject()).toEqual(before)
    expect(rows.files.open('1').page({ from: '', maxRows: 1, maxBytes: 1 }).keys).toEqual([])
    rows.files.disk = {}
    if (fault === 'crash') Object.assign(rows, { files: atCrash })
    expect(convert(rows)).toBe(true)
    const replica = start(rows)
    expect([entries(replica), replica.state.host.store.size]).toEqual([expected, expected.length])
  }
})

test.each(['later turns', 'the next start'])('[LG4] the segments are erased by %s', eraser => {
  const rows = released()
  convert(rows)
  const replica = start(rows)
  const count = (): number => rows.keys({ from: 'seg', to: 'seh' }).length
  expect([rows.get('state'), count()]).toEqual([undefined, 84])
  replica.timer('clean')
  expect(count()).toBe(52)
  run(replica, { key: 'v', value: 1 })
  settle(replica, replica.timer('tick'))
  if (eraser === 'the next start') replica.restart()
  else while (replica.out.armed.has('clean')) replica.timer('clean')
  expect([rows.keys(), convert(rows)]).toEqual([['file'], false])
  replica.restart()
  expect(entries(replica)).toEqual([...expected, ['v', 1]])
})

test.each(['was not imported', 'has a corrupt row'])(
  '[LG4] a replica whose file %s stops its node, and the next start imports it',
  fault => {
    const rows = released()
    if (fault === 'has a corrupt row') {
      convert(rows)
      const file = rows.files.open('1')
      vi.spyOn(file, 'page').mockImplementation(() => {
        throw new StateCorrupt('checksum mismatch')
      })
      vi.spyOn(rows.files, 'open').mockReturnValueOnce(file).mockReturnValueOnce(file)
    }
    const before = rows.toObject()
    expect(() => start(rows)).toThrow('start the node again to convert it')
    expect([rows.toObject(), convert(rows)]).toEqual([before, true])
    expect(entries(start(rows))).toEqual(expected)
  },
)
