import { createServer } from 'node:http'
import { describe, expect, test } from 'vitest'
import { type ActorId, type NodeId, nodeId } from '../address.ts'
import type { Testimony } from '../membership/witnesses.ts'
import type { Met } from '../mesh/handshake.ts'
import { MemoryStorage } from '../storage/memory.ts'
import type { Sighting } from '../storage/storage.ts'
import { DataLossCheck } from './data-loss-check.ts'

const n1 = nodeId('n1')
const n2 = nodeId('n2')
const n3 = nodeId('n3')
const options = {
  cluster: 'test',
  node: n1,
  folder: 'unused',
  secret: 'secret',
  members: [n1, n2, n3].map(id => ({ id, host: '127.0.0.1', port: 1 })),
  server: createServer(),
  actors: [],
  log: () => {},
  onFatal: () => {},
}

function write(storage: MemoryStorage): void {
  storage.commit(storage.turn() + 1, [{ actor: 'a/a' as ActorId, key: 'k', value: 1 }])
}

/** A link to a peer came up. The peer tells this sighting of n1. */
function met(peer: NodeId, seenOfUs: Sighting | undefined, more: Partial<Testimony> = {}): Met {
  const sightings = new Map(seenOfUs === undefined ? [] : [[n1, seenOfUs]])
  return {
    peer,
    claim: { incarnation: '1-p', turn: 1 },
    first: { sent: -1, received: -1 },
    testimony: { settled: true, sightings, ...more },
  }
}

/** A node with a stored turn of 1 that has not asked anybody yet. */
function asking() {
  const storage = new MemoryStorage()
  storage.setIdentity({ cluster: 'test', node: n1, incarnation: '1-a', amnesiac: false })
  write(storage)
  return { storage, check: new DataLossCheck(options, storage) }
}

/** A node that settled on its stored turn of 1, with n3 not asked yet. */
function settled() {
  const { storage, check } = asking()
  expect(check.witnessed(met(n2, { incarnation: '1-a', turn: 1 }), 0)).toBe(true)
  expect(check.settle()).toMatchObject({ settled: true, how: 'kept' })
  return { storage, check }
}

function flush(check: DataLossCheck, storage: MemoryStorage): void {
  const sightings = check.takeSightings(false)
  if (sightings !== undefined) storage.commit(storage.turn() + 1, [], sightings)
}

describe('the amnesia rule on a node', () => {
  test('[AM10] a late witness that saw more makes the node settle again', () => {
    const { storage, check } = settled()
    expect(check.witnessed(met(n3, { incarnation: '1-a', turn: 2 }), 0)).toBe(true)
    expect(check.settle()).toMatchObject({ how: 'lost', identity: { amnesiac: true } })
    expect(storage.identity()).toEqual(check.identity)
    expect(check.claim().incarnation).toMatch(/^2-/)
  })

  test('[AM10] a late witness that saw as much, or nothing, changes nothing', () => {
    expect(settled().check.witnessed(met(n3, { incarnation: '1-a', turn: 1 }), 0)).toBe(false)
    expect(settled().check.witnessed(met(n3, undefined), 0)).toBe(false)
  })

  test('[AM12] a node that has run on cannot hide a loss by catching up with it', () => {
    const { storage, check } = settled()
    for (let turn = 0; turn < 5; turn++) write(storage)
    expect(check.witnessed(met(n3, { incarnation: '1-a', turn: 2 }), 0)).toBe(true)
    expect(check.settle()).toMatchObject({ how: 'lost', identity: { amnesiac: true } })
  })

  test("[AM12] a peer's sighting of this life proves nothing", () => {
    const { storage, check } = settled()
    write(storage)
    expect(check.witnessed(met(n2, { incarnation: '1-a', turn: 2 }), 0)).toBe(false)
  })

  test('[AM8] each sighting is persisted once', () => {
    const { storage, check } = settled()
    check.sightings.claimed(n2, '4-b', 9)
    flush(check, storage)
    expect(storage.sightings().get(n2)).toEqual({ incarnation: '4-b', turn: 9 })
    const turn = storage.turn()
    check.sightings.claimed(n2, '4-b', 9)
    flush(check, storage)
    expect(storage.turn()).toBe(turn)
  })

  test('[AM11] a turn that only persists sightings is not claimed, but the next one that writes is', () => {
    const { storage, check } = settled()
    for (const seen of [1, 2]) {
      check.sightings.claimed(n2, '4-b', seen)
      flush(check, storage)
    }
    expect(storage.turn()).toBe(3)
    expect(check.claim()).toEqual({ incarnation: '1-a', turn: 1 })
    write(storage)
    expect(check.claim()).toEqual({ incarnation: '1-a', turn: 4 })
  })

  test('[AM23] a majority of each list must answer, and the latest lists of all count', () => {
    const [n4, n5] = [nodeId('n4'), nodeId('n5')]
    const lists = [
      [n1, n2, n3],
      [n3, n4, n5],
    ] as const
    const { check } = asking()
    // By the list on its disk, n2 would be enough. But n2 knows that others are asked now, too.
    check.witnessed(met(n2, undefined, { asked: { epoch: 3, lists } }), 0)
    expect(check.settle()).toMatchObject({ settled: false, wait: { to: 'answers', absent: [n3, n4, n5] } })
    check.witnessed(met(n4, undefined, { asked: { epoch: 2, lists: [[n1, n4]] } }), 0)
    expect(check.settle()).toMatchObject({ settled: false, wait: { missing: 1, absent: [n3, n5] } })
    expect(check.testimony().asked).toEqual({ epoch: 3, lists })
    check.witnessed(met(n5, { incarnation: '1-a', turn: 9 }), 0)
    expect(check.settle()).toMatchObject({ how: 'lost' })
  })

  test('[AM24] the host sees the lists of a witness before the node settles', () => {
    const check = new DataLossCheck(
      { ...options, whyNotStart: ({ lists }) => (lists.flat().includes(n1) ? undefined : 'removed') },
      asking().storage,
    )
    for (const peer of [n2, n3])
      check.witnessed(met(peer, undefined, { asked: { epoch: 3, lists: [[n2, n3]] } }), 0)
    expect(check.settle()).toMatchObject({ settled: false, wait: { reason: 'removed' } })
  })

  test('[AM22] a store that has lost turns makes the node take a new identity', () => {
    const { storage, check } = asking()
    Object.assign(storage, { hole: () => 'node.db.hole' })
    check.witnessed(met(n2, undefined), 5)
    expect(check.settle()).toMatchObject({ settled: false, wait: { to: 'recover', absent: [n3] } })
    check.witnessed(met(n3, undefined), 5)
    expect(check.settle()).toMatchObject({ how: 'lost', identity: { amnesiac: true } })
  })

  test('[AM13] an answer of an unsettled node counts once the node is seen to be still there', () => {
    const { check, storage } = asking()
    check.witnessed(met(n2, undefined, { settled: false }), 5)
    expect(check.settle()).toMatchObject({ settled: false, wait: { missing: 1 } })
    expect(check.confirmed(n2, { incarnation: '1-p', turn: 9 }, 6)).toBe(true)
    expect(check.settle()).toMatchObject({ how: 'kept' })
    expect(storage.turn()).toBe(1)
  })

  test('[AM13] a node that settled under a new incarnation must be asked again, and counts again on a new link', () => {
    const { check } = asking()
    check.witnessed(met(n2, undefined, { settled: false }), 5)
    expect(check.confirmed(n2, { incarnation: '2-p', turn: 0 }, 6)).toBe(false)
    expect(check.settle()).toMatchObject({ settled: false, wait: { missing: 1 } })
    check.witnessed(met(n2, undefined, { settled: false }), 7)
    expect(check.confirmed(n2, { incarnation: '1-p', turn: 0 }, 6)).toBe(true)
    expect(check.settle()).toMatchObject({ settled: false, wait: { missing: 1 } })
    check.witnessed(met(n2, undefined, { settled: true }), 8)
    expect(check.settle()).toMatchObject({ how: 'kept' })
  })

  test("[AM14] a new identity comes with the witnesses' sightings of other members", () => {
    const { check, storage } = asking()
    const sightings = new Map([
      [n1, { incarnation: '1-a', turn: 2 }],
      [n3, { incarnation: '4-c', turn: 77 }],
      // It may have joined while this node was away.
      [nodeId('n9'), { incarnation: '1-z', turn: 1 }],
    ])
    check.witnessed(met(n2, undefined, { sightings }), 5)
    check.witnessed(met(n3, undefined), 5)
    expect(check.settle()).toMatchObject({ how: 'lost' })
    sightings.delete(n1)
    const learnt = new Map([...sightings].map(([node, seen]) => [node, { ...seen, hearsay: true }]))
    expect(storage.crash().sightings()).toEqual(learnt)
    expect(check.testimony()).toEqual({ settled: true, sightings: learnt })
  })

  test('[AM15] a late witness with only hearsay proves nothing', () => {
    const { check } = settled()
    expect(check.witnessed(met(n3, { incarnation: '1-a', turn: 9, hearsay: true }), 0)).toBe(false)
  })

  test('[AM16] nothing is written before the node has settled', () => {
    const { check, storage } = asking()
    check.sightings.claimed(n2, '4-b', 9)
    flush(check, storage)
    expect(storage.turn()).toBe(1)
    check.witnessed(met(n2, { incarnation: '1-a', turn: 2 }), 0)
    expect(check.settle()).toMatchObject({ settled: false, wait: { to: 'recover' } })
    expect(storage.sightings().size).toBe(0)
    check.witnessed(met(n3, undefined), 0)
    expect(check.settle()).toMatchObject({ how: 'lost' })
    expect(storage.sightings().get(n2)).toEqual({ incarnation: '4-b', turn: 9 })
  })
})
