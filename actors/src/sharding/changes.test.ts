/** What orders make of a map: pieces, bounds, and groups that begin and end. */
import { nodeId } from '@synod/runtime/protocol'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import type { GroupConfig } from '../replicated/group.ts'
import { withChange } from './changes.ts'
import { afterPhase, dynamicGroup, unusedGroups } from './dynamic-groups.ts'
import { assignments, initialMap } from './initial-map.ts'
import type { Change } from './messages.ts'
import { allShards, movingShard, withOpenMoves, withoutPiece } from './moves.ts'
import type { MapKeyspace, ShardMap } from './shard-map.ts'
import { mergeAt, splitAt } from './split-merge.ts'
import { successorOf } from './successor.ts'

const n1 = nodeId('n1')
const first = initialMap({ nodes: [n1], keyspaces: { kv: { shards: 2, replicas: 1 } } })
const half = 2 ** 31
const model = first.groups['kv.0'] as GroupConfig

const after = (map: ShardMap, change: Omit<Change, 'type' | 'epoch'>) =>
  withOpenMoves(withChange(map, { epoch: map.epoch, ...change }))
const arrived = (map: ShardMap) => withOpenMoves(withoutPiece(map, movingShard(map)?.source.since ?? 0))
const kv = (map: ShardMap) => map.keyspaces.kv as MapKeyspace
const picture = ({ shards }: MapKeyspace) =>
  shards.map(
    ({ shard, group, source, from }) => `${shard}@${from} ${source ? `${source.group}>` : ''}${group}`,
  )

test('[SH13] a shard moves piece by piece, and is one again at the end', () => {
  const move = { shard: 'kv.0', group: 'kv.1' }
  const begun = after(after(first, { moves: [move] }), { piece: { ...move, upTo: 10 } })
  const second = after(arrived(begun), { piece: { ...move, upTo: 30 } })
  expect(picture(kv(second))).toEqual([
    'kv.0@0 kv.1',
    'kv.0@10 kv.0>kv.1',
    'kv.0@30 kv.0',
    `kv.1@${half} kv.1`,
  ])
  expect(assignments(second).get('kv.0')).toMatchObject({
    shards: [{ from: 30 }],
    moving: { from: 10, to: 30 },
  })
  const last = after(arrived(second), { piece: move })
  expect(last.moves).toEqual([move])
  expect(picture(kv(arrived(last)))).toEqual(['kv.0@0 kv.1', `kv.1@${half} kv.1`])
  expect(arrived(last).moves).toBeUndefined()
})

test('[SH14] a split and a merge change only bounds, and none of a shard that is between groups', () => {
  const split = splitAt('kv', kv(first), 100)
  expect(picture(split)).toEqual(['kv.0@0 kv.0', 'kv.2@100 kv.0', `kv.1@${half} kv.1`])
  expect(mergeAt(split, 100)).toEqual(kv(first))
  for (const same of [splitAt('kv', split, 100), mergeAt(split, half), mergeAt(split, 0)])
    expect(same).toBe(split)
  const between = kv(arrived(after(first, { piece: { shard: 'kv.0', group: 'kv.1', upTo: 10 } })))
  for (const same of [splitAt('kv', between, 5), splitAt('kv', between, 50)]) expect(same).toBe(between)
})

test('[SH15] a group that begins gets neither shards nor other members, and no name comes twice', () => {
  const group = dynamicGroup(first, model, [n1], {})
  const begins = after(first, { groups: { [group.group]: group } })
  expect(after(begins, { piece: { shard: 'kv.0', group: 'kv.2' } }).epoch).toBe(begins.epoch)
  expect(after(begins, { groups: { 'kv.2': successorOf(group, [n1], {}) } }).epoch).toBe(begins.epoch)
  const gone = after(begins, { ends: 'kv.2' })
  expect([Object.keys(gone.groups), gone.phases]).toEqual([Object.keys(first.groups), undefined])
  expect(dynamicGroup(gone, model, [n1], {}).group).toBe('kv.3')
})

test('[SH16] only a later group ends that has no shard and gets none, and the tallies of all add up', () => {
  let map = first
  for (const amount of [Number.MAX_SAFE_INTEGER, 2]) {
    const config = dynamicGroup(map, model, [n1], {})
    const { group } = config
    const move = { shard: 'kv.0', group }
    map = afterPhase(after(map, { groups: { [group]: config }, moves: [move] }), group, undefined)
    const there = arrived(after(map, { piece: move }))
    const leaving = after(there, { piece: { shard: 'kv.0', group: 'kv.0' } })
    expect([map, there, leaving].map(unusedGroups)).toEqual([[], [], []])
    map = afterPhase(after(arrived(leaving), { ends: group }), group, { 'kv/goods': { in: amount, out: 1 } })
  }
  expect(map.ended).toEqual({ number: 3, tallies: { 'kv/goods': { in: '9007199254740993', out: 2 } } })
  const empty = arrived(after(first, { piece: { shard: 'kv.0', group: 'kv.1' } }))
  expect(after(empty, { ends: 'kv.0' }).phases).toBeUndefined()
})

test('[SH1, SH13] whatever moves, is split and merged, the ranges cover all positions once', () => {
  const step = fc.record({
    kind: fc.nat(3),
    at: fc.nat(2 ** 32 - 1),
    pick: fc.nat(),
    group: fc.constantFrom('kv.0', 'kv.1'),
  })
  fc.assert(
    fc.property(fc.array(step, { maxLength: 40, size: 'max' }), steps => {
      let map = first
      for (const { kind, at, pick, group } of steps) {
        const { shard = '', from = 0 } = allShards(map)[pick % allShards(map).length] ?? {}
        const bounds = kind === 0 ? splitAt('kv', kv(map), at) : mergeAt(kv(map), from)
        map =
          kind === 3
            ? arrived(map)
            : after(map, kind === 2 ? { piece: { shard, group, upTo: at } } : { keyspaces: { kv: bounds } })
        const { shards } = kv(map)
        expect([...shards.map(one => one.from), 2 ** 32]).toEqual([0, ...shards.map(one => one.to)])
        expect(shards.filter(one => one.source || one.from >= one.to).length).toBeLessThanOrEqual(
          movingShard(map) ? 1 : 0,
        )
      }
    }),
  )
})
