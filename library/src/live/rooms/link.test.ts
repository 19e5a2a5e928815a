/** Links and tables, without a cluster. The test carries their messages. */
import { expect, test } from 'vitest'
import { RoomView } from '../../browser/room-view.ts'
import { type RoomPeer, roomLimits } from '../../data/groups/remote/room-protocol.ts'
import { RoomTable } from '../../data/groups/remote/room-table.ts'
import { type Occupant, RoomLink } from './link.ts'

function seat(link: RoomLink, id: string, { room = 'r', generation = 1, state = '0' } = {}) {
  const refusals: string[] = []
  const occupant: Occupant & { peer: RoomPeer } = {
    peer: { id, generation, profile: '', state },
    onRoomChanged: () => undefined,
    onRefused(error) {
      refusals.push(String(error).split(' ').at(-1) as string)
      link.leave(room, occupant)
    },
  }
  link.enter(room, occupant)
  const set = (next: string) => {
    occupant.peer = { ...occupant.peer, state: next }
    link.update(room, occupant)
  }
  const list = () => {
    const peers = link.versionFor(room, occupant)?.peers
    return (
      peers &&
      Array.from(peers.values(), peer => `${peer.id}:${peer.state}`)
        .sort()
        .join()
    )
  }
  return { occupant, refusals, set, list, leave: () => link.leave(room, occupant) }
}

function exchange(table: RoomTable, ...links: RoomLink[]): void {
  for (const link of links) link.onResponse(table.exchange(link.request()))
}

function tick(table: RoomTable, count: number, ...links: RoomLink[]): void {
  for (let at = 0; at < count; at++) {
    table.onTick()
    exchange(table, ...links)
  }
}

function setUp() {
  const table = new RoomTable('t')
  tick(table, 4)
  return { table, one: new RoomLink('one'), two: new RoomLink('two') }
}

test('[PR4] the peers of a link leave after 14 silent ticks, and an unused table is empty', () => {
  const { table, one, two } = setUp()
  const ann = seat(one, 'ann')
  seat(two, 'bob')
  exchange(table, two)
  tick(table, 14, one)
  expect(ann.list()).toBe('ann:0,bob:0')
  tick(table, 1, one)
  expect(ann.list()).toBe('ann:0')
  tick(table, 15)
  expect(table.isEmpty).toBe(true)
})

test('[PR5] an earlier connection can neither change, remove nor replace its peer', () => {
  const { table, one, two } = setUp()
  const [old, bob] = [seat(one, 'ann'), seat(one, 'bob')]
  exchange(table, one)
  seat(two, 'ann', { generation: 2, state: '2' })
  exchange(table, two)
  for (const act of [() => old.set('1'), () => one.onResponse(undefined), old.leave]) {
    act()
    exchange(table, one, one)
    expect([bob.list(), old.list()]).toEqual(['ann:2,bob:0', undefined])
  }
})

test('[PR6] a table accepts no repeated, skipped, earlier or foreign request', () => {
  const { table, one } = setUp()
  seat(one, 'ann')
  const first = one.request()
  one.onResponse(table.exchange(first))
  const second = one.request()
  for (const query of [
    first,
    { ...second, sequence: 2 },
    { ...second, table: 'other' },
    { ...second, epoch: 2 },
  ])
    expect(table.exchange(query)).toEqual({ status: 'gap' })
  one.onResponse(undefined)
  exchange(table, one)
  expect([table.exchange(first), table.exchange(second)]).toEqual([{ status: 'gap' }, { status: 'gap' }])
})

test('[PR6, PR8] a recovery repeats lost states and leaves, but no event', () => {
  const { table, one, two } = setUp()
  const [ann, gone, bob] = [seat(one, 'ann'), seat(one, 'gone', { room: 's' }), seat(two, 'bob')]
  const cy = seat(two, 'cy', { room: 's' })
  exchange(table, one, two)
  ann.set('1')
  gone.leave()
  one.emit('r', ann.occupant, { from: 'ann', number: 1, value: '1' })
  one.request()
  one.onResponse(undefined)
  expect(ann.list()).toBeUndefined()
  const recovery = one.request()
  one.onResponse(table.exchange(recovery))
  exchange(table, two)
  expect([recovery.rooms.flatMap(({ events }) => events), ann.list(), bob.list(), cy.list()]).toEqual([
    [],
    'ann:1,bob:0',
    'ann:1,bob:0',
    'cy:0',
  ])
})

test('[PR6] a recovery in several requests removes no peer in between', () => {
  const { table, one, two } = setUp()
  const seats = Array.from({ length: 600 }, (_, at) =>
    seat(one, 'ann', { room: `${at}`, state: 'x'.repeat(1_000) }),
  )
  const bob = seat(two, 'bob', { room: '599' })
  exchange(table, one, one, one, two)
  one.onResponse(undefined)
  let requests = 0
  for (; seats.some(({ list }) => list() === undefined); requests++) {
    exchange(table, one, two)
    expect(bob.list()).toMatch(/^ann:x+,bob:0$/)
  }
  expect(requests).toBeGreaterThan(2)
})

test('[PR7] a new table withholds a snapshot only from a link that resumes', () => {
  const { table, one, two } = setUp()
  const ann = seat(one, 'ann')
  exchange(table, one)
  const [next, bob] = [new RoomTable('next'), seat(two, 'bob')]
  exchange(next, one, one, two)
  tick(next, 3, one)
  expect([ann.list(), bob.list()]).toEqual([undefined, 'ann:0,bob:0'])
  tick(next, 1, one)
  expect(ann.list()).toBe('ann:0,bob:0')
})

test('[PR8] a page discards an event that is repeated or overtaken, even after its sender has left', () => {
  const view = new RoomView()
  const receive = (...numbers: number[]) => {
    const events = numbers.map(number => ['ann', number, number] as const)
    return view
      .apply({ type: 'room', id: 1, self: 'me', peers: [['ann', 0, null]], events, left: ['ann'] })
      .map(([event]) => event)
  }
  expect([receive(1, 3), receive(2, 3, 4)]).toEqual([[1, 3], [4]])
})

test('[PR10] the 501st peer is refused', () => {
  const { table, one } = setUp()
  const seats = Array.from({ length: 501 }, (_, at) => seat(one, `${at}`))
  exchange(table, one)
  expect(seats.flatMap(({ refusals }, at) => refusals.map(limit => [at, limit]))).toEqual([[500, 'peers']])
  expect([seats[0]?.list()?.split(',').length, seats[500]?.list()]).toEqual([500, undefined])
})

test('[PR10] a table refuses the peers beyond its memory until others leave, but never a larger state', () => {
  const { table, one, two } = setUp()
  const small = seat(two, 'small')
  exchange(table, two)
  const roomOf = (at: number) => `${at}`.padEnd(roomLimits.bytes / 16)
  const large = Array.from({ length: 16 }, (_, at) => seat(one, 'large', { room: roomOf(at) }))
  while (one.isBusy) exchange(table, one)
  expect(large.map(({ refusals }) => refusals.join())).toEqual([...Array(15).fill(''), 'bytes'])
  small.set('x'.repeat(roomLimits.bytes / 16))
  large[0]?.leave()
  exchange(table, two)
  expect(small.refusals).toEqual([])
  const again = seat(two, 'again', { room: roomOf(0) })
  while (one.isBusy) exchange(table, one)
  exchange(table, two)
  expect(again.refusals).toEqual([])
})
