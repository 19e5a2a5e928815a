import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { type NodeId, nodeId } from '../address.ts'
import type { Identity, Sighting } from '../storage/storage.ts'
import {
  admits,
  detectDataLoss,
  isIncarnation,
  later,
  observe,
  provesLoss,
  provesLossLater,
  type Wait,
} from './data-loss-detection.ts'

const [n1, n2, n3, n4] = ['n1', 'n2', 'n3', 'n4'].map(nodeId) as [NodeId, NodeId, NodeId, NodeId]
const three = [n1, n2, n3]
const stored = (incarnation: string, amnesiac = false): Identity => ({
  cluster: 'c',
  node: n1,
  incarnation,
  amnesiac,
})
const saw = (incarnation: string, turn: number): Sighting => ({ incarnation, turn })

/** `more`: by default, all members that answer have their memory. */
function ask(
  own: Identity | undefined,
  ownTurn: number,
  answers: readonly (readonly [NodeId, Sighting | undefined])[],
  members: readonly NodeId[] = three,
  more: Partial<Parameters<typeof detectDataLoss>[0]> = {},
) {
  return detectDataLoss({
    cluster: 'c',
    node: n1,
    own,
    ownTurn,
    counted: answers.map(([peer]) => peer),
    remembering: answers.map(([peer]) => peer),
    seen: answers.flatMap(([, seen]) => seen ?? []),
    members,
    random: () => 0.5,
    ...more,
  })
}

const waits = (
  to: Wait['to'],
  missing: number,
  absent: readonly NodeId[],
  forgetful: readonly NodeId[] = [],
) => ({
  settled: false,
  wait: { to, missing, absent, forgetful },
})

describe('the standing of a node', () => {
  test('[AM1] waits until a majority, itself counted, has answered', () => {
    expect(ask(stored('1-a'), 5, [])).toEqual(waits('answers', 1, [n2, n3]))
    expect(ask(stored('1-a'), 5, [[n2, undefined]])).toMatchObject({ settled: true })
    const five = [...three, n4, nodeId('n5')]
    expect(ask(stored('1-a'), 5, [[n2, undefined]], five)).toEqual(
      waits('answers', 1, [n3, n4, nodeId('n5')]),
    )
  })

  test('[AM1] answers of strangers and of the node itself do not count', () => {
    expect(ask(stored('1-a'), 5, [[nodeId('n9'), undefined]])).toMatchObject({ settled: false })
    expect(ask(stored('1-a'), 5, [[n1, undefined]])).toMatchObject({ settled: false })
  })

  test('[AM2] a node alone settles at once', () => {
    expect(ask(undefined, 0, [], [n1])).toMatchObject({ settled: true, how: 'first' })
    expect(ask(stored('3-a'), 9, [], [n1])).toMatchObject({ settled: true, how: 'kept' })
  })

  test('[AM3] a first start gets counter 1 and is not amnesiac', () => {
    const standing = ask(undefined, 0, [[n2, undefined]])
    expect(standing).toMatchObject({ settled: true, how: 'first', identity: { node: n1, amnesiac: false } })
    expect(standing.settled && standing.identity.incarnation).toMatch(/^1-[a-z0-9]{12}$/)
  })

  test.each([
    ['an emptied folder', undefined, 0, saw('1-a', 0), 2],
    ['a folder rolled back to an earlier life', stored('1-a'), 50, saw('2-b', 3), 3],
    ['a folder rolled back within this life', stored('1-a'), 50, saw('1-a', 51), 2],
    ['another life with the same counter', stored('2-a'), 50, saw('2-b', 1), 3],
  ])('[AM4] %s is a loss of memory: a new incarnation', (_, own, turn, sighting, counter) => {
    const standing = ask(own, turn, [
      [n2, sighting],
      [n3, undefined],
    ])
    expect(standing).toMatchObject({ settled: true, how: 'lost', identity: { amnesiac: true } })
    expect(standing.settled && standing.identity.incarnation).toMatch(new RegExp(`^${counter}-`))
  })

  test.each([
    ['saw exactly as much', saw('1-a', 50)],
    ['saw less', saw('1-a', 7)],
    ['saw nothing', undefined],
  ])('[AM5] a peer that %s lets the stored identity go on', (_, sighting) => {
    expect(ask(stored('1-a'), 50, [[n2, sighting]])).toMatchObject({ how: 'kept', identity: stored('1-a') })
  })

  test('[AM5] a peer that saw only an earlier life of a node lets it continue', () => {
    expect(ask(stored('2-b'), 1, [[n2, saw('1-a', 900)]])).toMatchObject({ how: 'kept' })
  })

  test('[AM6] the stored amnesia flag stays: the acceptors know when they have recovered', () => {
    const own = stored('2-a', true)
    expect(ask(own, 5, [[n2, undefined]])).toEqual({ settled: true, how: 'kept', identity: own })
  })

  test('[AM4] one witness of a loss outweighs the peers that saw nothing', () => {
    const standing = ask(stored('1-a'), 5, [
      [n2, undefined],
      [n3, saw('4-z', 2)],
    ])
    expect(standing.settled && standing.identity.incarnation).toMatch(/^5-/)
  })

  test('[AM7] a new incarnation is above every one that any peer saw', () => {
    const sighting = fc.record({
      incarnation: fc.tuple(fc.nat(50), fc.constantFrom('a', 'b')).map(([c, r]) => `${c + 1}-${r}`),
      turn: fc.nat(20),
    })
    const own = fc.option(
      sighting.map(s => ({ identity: stored(s.incarnation), turn: s.turn })),
      { nil: undefined },
    )
    fc.assert(
      fc.property(own, fc.option(sighting, { nil: undefined }), sighting, (mine, second, third) => {
        const standing = ask(mine?.identity, mine?.turn ?? 0, [
          [n2, second],
          [n3, third],
        ])
        if (!standing.settled) throw new Error('a majority had answered')
        for (const seen of [second, third]) {
          if (seen === undefined) continue
          const turn = standing.how === 'kept' ? (mine?.turn ?? 0) : 0
          expect(provesLoss(standing.identity, turn, seen)).toBe(false)
          expect(admits(seen, standing.identity.incarnation)).toBe(true)
        }
      }),
    )
  })
})

describe('a new cluster', () => {
  const nobody = { remembering: [] }

  test('[AM20] begins when all its members are there, and all are new', () => {
    const two = [[n2, undefined] as const]
    expect(ask(undefined, 0, two, three, nobody)).toEqual(waits('begin', 1, [n3]))
    const all = [...two, [n3, undefined] as const]
    expect(ask(undefined, 0, all, three, nobody)).toMatchObject({ settled: true, how: 'first' })
  })

  test('[AM20] has begun if one member has an identity: then a majority is enough for the others', () => {
    const five = [...three, n4, nodeId('n5')]
    const answers = [[n2, undefined] as const, [n3, undefined] as const]
    expect(ask(undefined, 0, answers, five, { remembering: [n3] })).toMatchObject({ how: 'first' })
    expect(ask(undefined, 0, answers.slice(1), five, { remembering: [n3] })).toMatchObject({ settled: false })
  })

  test('[AM20] begins without the missing members if it is told to, but not without a majority', () => {
    const begin = { ...nobody, begin: true }
    expect(ask(undefined, 0, [[n2, undefined]], three, begin)).toMatchObject({ settled: true, how: 'first' })
    expect(ask(undefined, 0, [], three, begin)).toEqual(waits('answers', 1, [n2, n3]))
  })

  test('[AM20] is no concern of a node that has an identity', () => {
    expect(ask(stored('1-a'), 0, [[n2, undefined]], three, nobody)).toMatchObject({ how: 'kept' })
  })
})

describe('a node that lost its memory', () => {
  const seen = saw('1-a', 7)
  const both = [
    [n2, seen],
    [n3, undefined],
  ] as const

  test('[AM21] keeps its disk as it is until enough others are there that have their memory', () => {
    expect(ask(undefined, 0, [[n2, seen]])).toEqual(waits('recover', 1, [n3]))
    expect(ask(undefined, 0, both, three, { remembering: [n2] })).toEqual(waits('recover', 1, [], [n3]))
    expect(ask(undefined, 0, both)).toMatchObject({ how: 'lost' })
  })

  test('[AM21] needs three of five others, or the only other', () => {
    const five = [...three, n4, nodeId('n5')]
    const answers = [[n2, seen] as const, [n3, undefined] as const]
    expect(ask(undefined, 0, answers, five)).toEqual(waits('recover', 1, [n4, nodeId('n5')]))
    expect(ask(undefined, 0, [...answers, [n4, undefined]], five)).toMatchObject({ how: 'lost' })
    expect(ask(undefined, 0, [[n2, seen]], [n1, n2])).toMatchObject({ how: 'lost' })
  })

  test('[AM21] needs only members of its own groups', () => {
    const [n5, n6] = [nodeId('n5'), nodeId('n6')]
    const five = [...three, n4, n5]
    const answers = [[n2, seen] as const, [n3, undefined] as const]
    expect(ask(undefined, 0, answers, five, { groups: [three, [n2, n4, n5]] })).toMatchObject({ how: 'lost' })
    const groups = [three, [n1, n2, n4]]
    expect(ask(undefined, 0, answers, [...five, n6], { groups })).toMatchObject({ settled: false })
    expect(ask(undefined, 0, answers, five, { groups })).toEqual(waits('recover', 1, [n4]))
  })

  test('[AM21] cannot wait if its actors already run', () => {
    expect(ask(stored('1-a'), 5, [[n2, seen]], three, { runs: true })).toMatchObject({ how: 'lost' })
  })
})

describe('a node whose store knows that it has lost turns', () => {
  const hole = 'node.db.hole'

  test('[AM22] has lost its memory, although nobody saw more of it', () => {
    const both = [
      [n2, saw('1-a', 4)],
      [n3, undefined],
    ] as const
    expect(ask(stored('1-a'), 5, both)).toMatchObject({ how: 'kept' })
    expect(ask(stored('1-a'), 5, both, three, { hole })).toMatchObject({ how: 'lost' })
    expect(ask(undefined, 0, [[n2, undefined]], three, { hole })).toMatchObject({ how: 'first' })
  })

  test('[AM22] waits for ever if it is the only member', () => {
    const { wait } = waits('recover', 1, [])
    expect(ask(stored('1-a'), 5, [], [n1], { hole })).toEqual({ settled: false, wait: { ...wait, hole } })
    expect(ask(stored('1-a'), 5, [], [n1])).toMatchObject({ how: 'kept' })
  })
})

describe('hearsay', () => {
  const told = { ...saw('1-a', 51), hearsay: true as const }

  test('[AM15] proves a loss to a node that has not settled', () => {
    expect(
      ask(stored('1-a'), 50, [
        [n2, told],
        [n3, undefined],
      ]),
    ).toMatchObject({ how: 'lost' })
  })

  test('[AM15] proves nothing to a node that has settled, because it may tell of this very life', () => {
    expect(provesLossLater(stored('1-a'), 50, told)).toBe(false)
    expect(provesLossLater(stored('1-a'), 50, saw('1-a', 51))).toBe(true)
  })
})

describe('what peers remember of a node', () => {
  test('[AM8] of two sightings, the later one stays', () => {
    expect(later(undefined, saw('1-a', 1))).toEqual(saw('1-a', 1))
    expect(later(saw('1-a', 1), undefined)).toEqual(saw('1-a', 1))
    expect(later(saw('1-a', 1), saw('1-a', 2))).toEqual(saw('1-a', 2))
    expect(later(saw('1-a', 9), saw('2-a', 1))).toEqual(saw('2-a', 1))
    expect(later(saw('2-a', 1), saw('2-b', 9))).toEqual(saw('2-a', 1))
  })

  test('[AM8] messages of an older life, or of a rival one, are not admitted', () => {
    expect(admits(undefined, '1-a')).toBe(true)
    expect(admits(saw('2-a', 0), '2-a')).toBe(true)
    expect(admits(saw('2-a', 0), '3-a')).toBe(true)
    expect(admits(saw('2-a', 0), '1-a')).toBe(false)
    expect(admits(saw('2-a', 0), '2-b')).toBe(false)
    expect(admits(undefined, '')).toBe(false)
  })

  test('[AM8] the memory of a peer never goes back', () => {
    const high = saw('2-a', 7)
    expect(observe(high, '2-a', 6)).toBe(high)
    expect(observe(high, '1-z', 99)).toBe(high)
    expect(observe(high, '2-b', 99)).toBe(high)
    expect(observe(high, '2-a', 8)).toEqual(saw('2-a', 8))
    expect(observe(high, '3-a', 0)).toEqual(saw('3-a', 0))
    expect(observe(undefined, '', 3)).toBeUndefined()
  })

  test('[AM9] an incarnation has one form, and any other text is refused', () => {
    for (const good of ['1-a', '12-0abc9z']) expect(isIncarnation(good)).toBe(true)
    for (const bad of ['', '0-a', '1-', '-a', '1-A', '1-a ', 'x-a', '01-a'])
      expect(isIncarnation(bad)).toBe(false)
    expect(() => admits(saw('nonsense', 0), '1-a')).toThrow('<counter>-<random>')
  })
})
