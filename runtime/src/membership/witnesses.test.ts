import { describe, expect, test } from 'vitest'
import { type NodeId, nodeId } from '../address.ts'
import type { Sighting } from '../storage/storage.ts'
import { PeerProgressTracker } from './peer-progress.ts'
import { type Life, type Testimony, Witnesses } from './witnesses.ts'

const [n1, n2, n3, n4] = ['n1', 'n2', 'n3', 'n4'].map(nodeId) as [NodeId, NodeId, NodeId, NodeId]
const saw = (incarnation: string, turn: number): Sighting => ({ incarnation, turn })
const hearsay = (incarnation: string, turn: number): Sighting => ({ incarnation, turn, hearsay: true })

/** A life with data, of which nobody has seen more. */
function life(id: string): Life {
  return { id, disk: saw('1-a', 1_000) }
}

function testimony(settled: boolean, ...seen: [NodeId, Sighting][]): Testimony {
  return { settled, sightings: new Map(seen) }
}

describe('the answers that count', () => {
  test('[AM13] an answer of a settled node counts at once, whatever happens to that node later', () => {
    const witnesses = new Witnesses(n1)
    witnesses.heard(n2, life('a'), testimony(true), 5)
    expect(witnesses.counted()).toEqual([n2])
    witnesses.heard(n2, life('b'), testimony(false), 9)
    expect(witnesses.counted()).toEqual([n2])
    expect(witnesses.confirmed(n2, life('c'), 9)).toBe(true)
  })

  test('[AM13] an answer of an unsettled node counts once the node was seen to be there after it', () => {
    const witnesses = new Witnesses(n1)
    witnesses.heard(n2, life('a'), testimony(false), 5)
    expect(witnesses.counted()).toEqual([])
    // This ping was sent before the first answer arrived.
    expect(witnesses.confirmed(n2, life('a'), 4.5)).toBe(true)
    expect(witnesses.counted()).toEqual([])
    expect(witnesses.confirmed(n2, life('a'), 7)).toBe(true)
    expect(witnesses.counted()).toEqual([n2])
  })

  test('[AM13] two such answers count together only if both nodes were there at one moment', () => {
    const witnesses = new Witnesses(n1)
    witnesses.heard(n2, life('a'), testimony(false), 5)
    witnesses.confirmed(n2, life('a'), 6)
    // n2 may have settled, recovered, and lost nothing since; n3 may have lost its memory after that.
    witnesses.heard(n3, life('a'), testimony(false), 20)
    witnesses.confirmed(n3, life('a'), 21)
    expect(witnesses.counted()).toHaveLength(1)
    witnesses.heard(n4, life('a'), testimony(true), 22)
    expect(witnesses.counted()).toHaveLength(2)
    witnesses.confirmed(n2, life('a'), 22)
    expect(witnesses.counted().sort()).toEqual([n2, n3, n4])
  })

  test('[AM13] a new life must be asked again, and starts from the beginning', () => {
    const witnesses = new Witnesses(n1)
    witnesses.heard(n2, life('a'), testimony(false), 5)
    expect(witnesses.confirmed(n2, life('b'), 6)).toBe(false)
    expect(witnesses.counted()).toEqual([])
    witnesses.heard(n2, life('b'), testimony(false), 8)
    expect(witnesses.counted()).toEqual([])
    expect(witnesses.confirmed(n2, life('b'), 9)).toBe(true)
    expect(witnesses.counted()).toEqual([n2])
  })

  test('[AM4] a sighting of this node is kept, whether the answer counts or not', () => {
    const witnesses = new Witnesses(n1)
    witnesses.heard(n2, life('a'), testimony(false, [n1, saw('1-a', 7)]), 5)
    witnesses.heard(n2, life('b'), testimony(false, [n1, saw('1-a', 3)]), 8)
    witnesses.heard(n3, life('a'), testimony(true, [n1, hearsay('2-a', 1)]), 9)
    expect(witnesses.seenOfUs()).toEqual([saw('1-a', 7), hearsay('2-a', 1)])
  })
})

describe('the witnesses that have their memory', () => {
  const empty = (id: string): Life => ({ id, disk: undefined })
  /** Both were there at one moment, so that both count. */
  function twoHeard(second: Life, third: Life, ...seen: [NodeId, Sighting][]): Witnesses {
    const witnesses = new Witnesses(n1)
    witnesses.heard(n2, second, testimony(false), 5)
    witnesses.heard(n3, third, testimony(false, ...seen), 5)
    for (const [peer, own] of [
      [n2, second],
      [n3, third],
    ] as const) {
      witnesses.confirmed(peer, own, 6)
    }
    return witnesses
  }

  test('[AM20] new ones have none', () => {
    expect(twoHeard(empty('a'), empty('a')).remembering()).toEqual([])
    expect(twoHeard(empty('a'), life('a')).remembering()).toEqual([n3])
  })

  test('[AM21] one with an older disk than others have seen has lost it', () => {
    expect(twoHeard(life('a'), life('a'), [n2, saw('1-a', 1_000)]).remembering()).toEqual([n2, n3])
    expect(twoHeard(life('a'), life('a'), [n2, saw('1-a', 1_001)]).remembering()).toEqual([n3])
  })

  test('[AM21] one that took part, and then came back empty, has lost it', () => {
    const witnesses = new Witnesses(n1)
    witnesses.heard(n2, life('a'), testimony(true), 5)
    expect(witnesses.remembering()).toEqual([n2])
    witnesses.heard(n2, empty('b'), testimony(false), 9)
    expect(witnesses.remembering()).toEqual([])
    expect(witnesses.counted()).toEqual([n2])
  })

  test.each([false, true])(
    '[AM21] one that has settled since its answer has it (it took part before: %s)',
    tookPart => {
      const witnesses = new Witnesses(n1)
      if (tookPart) witnesses.heard(n2, life('before'), testimony(true), 1)
      witnesses.heard(n2, life('a'), testimony(false), 5)
      witnesses.confirmed(n2, life('a'), 6)
      witnesses.heard(n3, life('a'), testimony(true, [n2, saw('1-a', 1_007)]), 7)
      expect(witnesses.remembering()).toEqual([n3])
      witnesses.confirmed(n2, { id: 'a', disk: saw('1-a', 1_007) }, 8)
      expect(witnesses.remembering().sort()).toEqual([n2, n3])
    },
  )
})

describe('sightings of others', () => {
  test('[AM14] a node learns the highest sighting that any witness has of each other node, and none of itself', () => {
    const witnesses = new Witnesses(n1)
    witnesses.heard(n2, life('a'), testimony(true, [n1, saw('1-a', 7)], [n3, saw('1-c', 9)]), 5)
    witnesses.heard(n3, life('a'), testimony(false, [n2, saw('1-b', 3)], [n4, saw('1-d', 90)]), 5)
    witnesses.heard(n4, life('a'), testimony(true, [n2, hearsay('2-b', 1)], [n3, saw('1-c', 8)]), 5)
    expect([...witnesses.reported]).toEqual([
      [n3, saw('1-c', 9)],
      [n2, hearsay('2-b', 1)],
      [n4, saw('1-d', 90)],
    ])
  })

  test('[AM14] [AM15] a learnt sighting is hearsay, and never less than the known one', () => {
    const sightings = new PeerProgressTracker(new Map([[n3, saw('1-c', 5)]]))
    const told = new Map([
      [n2, saw('1-b', 3)],
      [n3, saw('1-c', 4)],
    ])
    const learnt = [
      [n3, saw('1-c', 5)],
      [n2, hearsay('1-b', 3)],
    ]
    expect([...sightings.learn(told)]).toEqual(learnt)
    expect([...sightings.copy()]).toEqual(learnt)
    expect(sightings.takeUnsaved()).toBeUndefined()
  })

  test('[AM15] hearsay stays until the peer itself claims as much', () => {
    const sightings = new PeerProgressTracker(new Map([[n2, hearsay('1-b', 3)]]))
    expect(sightings.claimed(n2, '1-b', 2)).toBe(true)
    expect(sightings.takeUnsaved()).toBeUndefined()
    expect(sightings.of(n2)).toEqual(hearsay('1-b', 3))
    expect(sightings.claimed(n2, '1-b', 3)).toBe(true)
    expect(sightings.takeUnsaved()).toEqual(new Map([[n2, saw('1-b', 3)]]))
    expect(sightings.claimed(n2, '1-a', 9)).toBe(false)
  })

  test('[AM8] a life that is known only from hearsay ends the lives before it', () => {
    const sightings = new PeerProgressTracker(new Map([[n2, hearsay('2-b', 0)]]))
    expect(sightings.claimed(n2, '1-a', 99)).toBe(false)
    expect(sightings.of(n2)).toEqual(hearsay('2-b', 0))
  })
})
