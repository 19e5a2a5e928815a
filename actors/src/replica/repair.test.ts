import { Budget, type DamageReport, type DamageScan, Restart } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import { groupOf } from '../replicated/group.fixture.ts'
import { listMachine } from './list-machine.fixture.ts'
import { aReplica, decidedSettled, items, type Replica, slot, tell } from './replica.fixture.ts'

const truncated = { type: 'log.needSnapshot', node: 'n1', slot: 1 }
const lostIndex = [{ from: 'l1', to: 'm' }]

/** A replica with a truncated log and a corrupt file, whose scan yields `report`, and one entry per read. */
function corrupted(report: Partial<DamageReport>, members = 1, isOutdated = false): Replica {
  const replica = aReplica(
    listMachine,
    {},
    { config: groupOf(members, { flushSlots: 1 }) },
  ) as unknown as Replica
  decidedSettled(replica, 1, [slot('a'), slot('b')])
  const { files } = replica.rows
  files.open('1').writeSync({ keys: ['l0'], values: [Uint8Array.of(1)], commit: true })
  const { keys, values } = files.open('1').page({ from: '', maxRows: Infinity, maxBytes: Infinity })
  if (isOutdated) decidedSettled(replica, 3, [slot('c')])
  const scan = (): DamageScan => ({
    fileBytes: 1_000,
    scannedBytes: 1_000,
    step: () => ({ lost: [], isVerified: true, ...report }),
    read(from) {
      const at = keys.findIndex(key => key >= from)
      return { keys: keys.slice(at, at + 1), values: values.slice(at, at + 1), next: keys[at + 1] }
    },
    close() {},
  })
  Object.assign(files, { scan }).corrupt('1')
  replica.restart()
  tell(replica, truncated)
  return replica
}

function run(replica: Replica, steps = 200): void {
  for (let step = 0; step < steps; step++) replica.timer('rebuild')
}

test.each([
  { lost: [], members: 1 },
  { lost: lostIndex, members: 1 },
  { lost: lostIndex, members: 3 },
])('[RP70] the rows are copied, and local rows only if all are intact: %j', ({ lost, members }) => {
  const replica = corrupted({ lost }, members)
  expect(() => run(replica)).toThrow(Restart)
  replica.restart()
  expect([items(replica), replica.rows.files.names()]).toEqual([['a', 'b'], ['2']])
  expect(replica.rows.files.open('2').get('l0') !== undefined).toBe(lost.length === 0)
})

test.each([
  { isVerified: false },
  { lost: [{ from: 'dz', to: 'l1' }] },
  { lost: [{ from: 'l1', to: undefined }] },
])('[RP70] a file is kept, and not repaired, after the report %j', report => {
  const replica = corrupted(report)
  expect(() => run(replica)).toThrow('synod backup --from')
  expect(replica.rows.files.names()).toEqual(['1'])
})

test('[RP71] a crash after any step loses nothing, and leaves one file', () => {
  for (let steps = 1, isInstalled = false; !isInstalled; steps++) {
    const replica = corrupted({ lost: lostIndex })
    run(replica, steps)
    replica.restart()
    isInstalled = replica.state.rebuild === undefined
    if (!isInstalled) {
      tell(replica, truncated)
      expect(() => run(replica)).toThrow(Restart)
      replica.restart()
    }
    expect([items(replica), replica.rows.files.names().length]).toEqual([['a', 'b'], 1])
  }
})

test('[RP71] a repair waits for disk space', () => {
  const replica = corrupted({})
  let freeBytes = 999
  Object.assign(replica.rows.files, { activities: new Budget({ diskBytes: () => freeBytes }).of('g') })
  run(replica)
  expect(replica.rows.files.names()).toEqual(['1'])
  freeBytes = 1_000
  expect(() => run(replica)).toThrow(Restart)
})

/** The file ends at slot 2, the pointer names slot 3, and the repair has made its copy. */
function outdated(): Replica {
  const replica = corrupted({}, 1, true)
  run(replica)
  expect([items(replica), replica.state.rebuild?.slot]).toEqual([['a', 'b'], 3])
  return replica
}

test('[RP72] an outdated file is completed from the log', () => {
  const replica = outdated()
  decidedSettled(replica, 3, [slot('c')])
  expect(replica.state.rebuild).toBeUndefined()
  replica.restart()
  expect([items(replica), replica.rows.files.names()]).toEqual([['a', 'b', 'c'], ['2']])
})

test('[RP72] an outdated file is kept, and not used, if the log does not cover the rest', () => {
  const replica = outdated()
  tell(replica, { ...truncated, slot: 3 })
  expect(() => run(replica)).toThrow('synod backup --from')
  replica.restart()
  tell(replica, { ...truncated, slot: 3 })
  expect(() => run(replica)).toThrow('ends at slot 2, but slot 3 was written')
  expect(replica.rows.files.names()).toEqual(['1'])
})
