import type { MemoryStateFiles } from '@synod/runtime/host'
import { Budget, Restart } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import type { IndexDefinition } from '../replicated/store/indexes.ts'
import { restartIfCheckpointTooLarge } from './disk-pressure.ts'
import { aMap, mapMachine, run } from './map-machine.fixture.ts'
import { settle, tell, tellSettled } from './replica.fixture.ts'

function onDisk(freeBytes: number, machine = mapMachine) {
  const replica = aMap({ flushSlots: 1_000, minFreeBytes: 10_000 }, {}, machine)
  const disk = { freeBytes, reserveBytes: 0 }
  const budget = new Budget({
    diskBytes: priority => disk.freeBytes - (priority === 'reclaim' ? 0 : disk.reserveBytes),
  })
  const files = Object.assign(replica.state.files as MemoryStateFiles, { activities: budget.of('replica') })
  const tick = () => settle(replica, replica.timer('tick'))
  const paused = () => budget.activities().flatMap(({ name, paused }) => (paused ? [name] : []))
  tick()
  return { replica, state: replica.state, disk, files, tick, paused }
}

const row = (key: number, length = 10_000) => ({ key: `t/${key}`, value: 'x'.repeat(length) })
const diskLow = (isNeeded: boolean) => ({ type: 'replica.diskLow', isNeeded })

test('[RP60] little free space makes checkpoints small, and applying waits for them', () => {
  const { replica, state } = onDisk(100_000)
  for (const key of [1, 2, 3]) run(replica, row(key))
  expect([state.checkpoint?.position.applied, state.host.applied]).toEqual([1, 2])
  settle(replica)
  expect([state.flushed, state.checkpoints]).toEqual([3, 3])
})

test.each([1, 5])(
  '[RP61] a checkpoint of %i slots that waits for space is repeated only if it can be divided',
  slots => {
    const { replica, state, disk, files } = onDisk(1e9)
    for (let key = 0; key < slots; key++) run(replica, row(key))
    disk.freeBytes = 0
    replica.timer('tick')
    const check = () => restartIfCheckpointTooLarge(state)
    expect(check).not.toThrow()
    files.waitingFile = state.file?.name
    if (slots > 1) expect(check).toThrow(Restart)
    else expect(check).not.toThrow()
  },
)

test('[RP62] a follower with a full disk applies only if its group needs it', () => {
  const { replica, state, paused } = onDisk(9_000)
  run(replica, row(1))
  expect([state.host.applied, paused()]).toEqual([0, ['log replay']])
  tellSettled(replica, diskLow(true))
  expect([state.host.applied, paused()]).toEqual([1, []])
})

test('[RP63] a follower that is not needed abstains, and applies its backlog once it has space', () => {
  const { replica, state, disk, tick } = onDisk(9_000)
  run(replica, row(1))
  expect(JSON.stringify(tell(replica, diskLow(false)).sent)).toContain('abstainMs')
  expect(JSON.stringify(tick().sent)).toContain('replica.snapshotAsked')
  expect([tellSettled(replica, diskLow(true)).sent, state.host.applied]).toEqual([[], 0])
  disk.freeBytes = 15_000
  tick()
  expect([state.host.applied, state.incoming]).toEqual([1, undefined])
})

test('[RP64] an index build pauses without space, and resumes', () => {
  let indexes: IndexDefinition[] = []
  const { replica, state, disk, tick, paused } = onDisk(1e9, { ...mapMachine, indexes: () => indexes })
  run(replica, ...Array.from({ length: 1_001 }, (_, key) => row(key, 1)))
  tick()
  disk.reserveBytes = 1e9
  indexes = [{ name: 'byName', table: 't', fingerprint: '1', pure: false, position: name => name }]
  tick()
  const pass = () => state.host.store.indexes?.all[0]?.backfill
  expect([pass()?.rows, paused()]).toEqual([0, ['index build']])
  disk.reserveBytes = 0
  while (replica.out.armed.has('backfill')) settle(replica, replica.timer('backfill'))
  expect([pass(), paused()]).toEqual([undefined, []])
})
