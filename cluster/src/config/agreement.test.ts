import { termsFit } from '@synod/runtime/host'
import { nodeId } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import { type AnnouncedVersions, agreementOf } from './agreement.ts'
import { settings } from './keyspace-settings.fixture.ts'
import { mapOf } from './shard-map.ts'

type Keyspaces = Parameters<typeof mapOf>[0]['keyspaces']

function agreement(node: string, keyspaces: Keyspaces, ids: readonly string[] = ['n1', 'n2', 'n3']) {
  const members = ids.map((id, at) => ({ id, host: '127.0.0.1', port: 8001 + at }))
  return agreementOf(node, ids, mapOf({ members, keyspaces }))
}

const usual: Keyspaces = { kv: settings(3), books: settings(2, 3, 1) }
const many = (shards: number): Keyspaces =>
  Object.fromEntries(Array.from({ length: 300 }, (_, at) => [`keyspace${at}`, settings(shards)]))

test('nodes with the same configuration agree', () => {
  expect(agreement('n1', usual).differs(nodeId('n2'), agreement('n2', usual).terms)).toBeUndefined()
  const same = agreement('n2', many(3)).terms
  expect(termsFit(same)).toBe(true)
  expect(agreement('n1', many(3)).differs(nodeId('n2'), same)).toBeUndefined()
})

test('[LV8] two clusters with the same name and secret stay apart, as soon as both have an id', () => {
  const members = ['n1', 'n2', 'n3']
  const map = mapOf({ members: members.map(id => ({ id })), keyspaces: usual })
  const of = (node: string, id?: string) => agreementOf(node, members, map, undefined, undefined, () => id)
  const differs = (id?: string) => of('n1', '3f2a8c01-77').differs(nodeId('n2'), of('n2', id).terms)
  expect([differs(), differs('3f2a8c01-77')]).toEqual([undefined, undefined])
  const why = differs('88d1c2aa-01') ?? ''
  expect(why).toMatch(/^n2 belongs to another cluster with this name and secret/)
  // As the reason of a close frame.
  expect(why.length).toBeLessThan(110)
})

test('[LV4, LV7] nodes whose releases have no cluster version in common refuse each other, and name the release that both need', () => {
  const members = ['n1', 'n2', 'n3']
  const map = mapOf({ members: members.map(id => ({ id })), keyspaces: usual })
  const at = (version: number) =>
    agreementOf('n1', members, map, undefined, {
      announced: () => ({ stored: version, written: version }),
      onHandshake: () => undefined,
    })
  const told = (levels?: object, version?: number) => {
    const { level: _level, levels: _levels, ...others } = JSON.parse(at(8).terms)
    return JSON.stringify({ ...others, aLaterField: 1, ...(levels && { levels, level: version }) })
  }
  const differs = (version: number, theirs: string) => at(version).differs(nodeId('n2'), theirs)
  const finalized = (release: string, node: string) =>
    `this cluster has finalized ${release}: run that or a later release on ${node}`
  const previous = { 7: '0.7.0', 8: '0.8.0' }
  expect(differs(8, told())).toBe(finalized('0.8.0', 'n2'))
  for (const version of [7, 8]) expect(differs(8, told(previous, version))).toBeUndefined()
  expect(differs(9, told(previous, 8))).toBe(finalized('0.9.0', 'n2'))
  const future = { 9: '0.9.0', 10: '0.10.0' }
  expect(differs(9, told(future, 9))).toBeUndefined()
  expect(differs(8, told(future, 9))).toBe('run 0.9.0 on n2 first: its release is too far ahead')
  expect(differs(9, told(future, 10))).toBe(finalized('0.10.0', 'n1'))
})

test('[LV3, LV6, LV8] a node learns versions only from an accepted peer, and the ID only from a founder', () => {
  const members = ['n1', 'n2', 'n3']
  const map = mapOf({ members: members.map(id => ({ id })), keyspaces: usual })
  const met: unknown[] = []
  const of = (id: string, levels?: AnnouncedVersions) =>
    agreementOf(
      'n1',
      members,
      map,
      undefined,
      {
        announced: () => levels,
        onHandshake: (peer, clusterId) => void met.push([peer.versions, peer.knows, clusterId]),
      },
      () => id,
    )
  const levels = { stored: 9, written: 8 }
  of('ours').differs(nodeId('n2'), of('theirs', levels).terms)
  of('ours').differs(nodeId('n2'), of('ours', levels).terms)
  of('ours').differs(nodeId('n4'), of('ours').terms)
  expect(met).toEqual([
    [levels, 9, 'ours'],
    [undefined, 9, undefined],
  ])
})

const inOrder = 'give both nodes the same keyspaces, in the same order'
test.each<[string, Keyspaces, readonly string[] | undefined, string]>([
  [
    'another number of shards',
    { ...usual, kv: settings(4, 3, 3) },
    undefined,
    'give both nodes the same keyspaces: n1 has kv: { shards: 3 }, n2 kv: { shards: 4 }',
  ],
  [
    'the groups of another keyspace',
    { ...usual, books: settings(2, 3, 'kv') },
    undefined,
    'give both nodes the same keyspaces: n1 has books: { groups: 1 }, n2 books: { groups: kv }',
  ],
  [
    'another replication',
    { ...usual, kv: { ...settings(3), replication: 'other' } },
    undefined,
    'give both nodes the same keyspaces: n1 has kv: { replication: paxos }, n2 kv: { replication: other }',
  ],
  ['a keyspace less', { kv: settings(3) }, undefined, 'give both nodes the same keyspaces: n2 has no books'],
  [
    'a keyspace more',
    { ...usual, more: settings(1) },
    undefined,
    'give both nodes the same keyspaces: n1 has no more',
  ],
  ['another order of keyspaces', { books: settings(2, 3, 1), kv: settings(3) }, undefined, inOrder],
  [
    'another order of members',
    usual,
    ['n2', 'n1', 'n3'],
    'give both nodes the same members, in the same order: n1 has n1 n2 n3, n2 n2 n1 n3',
  ],
  ['more keyspaces than can be told', many(4), undefined, inOrder],
])('%s is a disagreement, and both say what differs', (_what, keyspaces, ids, expected) => {
  const [here, there] = [agreement('n1', usual), agreement('n2', keyspaces, ids)]
  expect(here.differs(nodeId('n2'), there.terms)).toBe(expected)
  expect(there.differs(nodeId('n1'), here.terms)).toContain('give both nodes the same ')
})

test.each(['', 'null', '7', '{}', '{"digest":7,"keyspaces":7}', '{"digest":"x","keyspaces":{"kv":null}}'])(
  'terms %j from a different release count as a disagreement',
  theirs => {
    expect(agreement('n1', usual).differs(nodeId('n2'), theirs)).toContain('give both nodes the same ')
  },
)

test('the digest is the one that 0.8.0 computes, or a rolling upgrade could not connect', () => {
  expect(JSON.parse(agreement('n1', usual).terms).digest).toBe('b9019c5768a09039c8dbb3dcad3bd881')
})
