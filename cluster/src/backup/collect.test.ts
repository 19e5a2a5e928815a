import { Readable } from 'node:stream'
import { type GroupConfig, type GroupQuery, initialMap } from '@synod/actors'
import { decode, encode, nodeId } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import { collect } from './collect.ts'
import { loadGroupStates } from './group-states.ts'

const map = initialMap({ nodes: [nodeId('n1')], keyspaces: { bank: { shards: 1, replicas: 1 } } })
const outside = { nowMs: () => 0, sleep: async () => {}, unique: () => 'one' }

/** Each round of questions about a cut is answered by the next of these leader sides. */
async function groupsWith(sides: readonly number[], now = async () => map): Promise<number> {
  let round = 0
  const answerTo = (query: GroupQuery) => {
    if (query.type === 'group.status') return { role: 'leader', node: 'n1', applied: 3 }
    if (query.type === 'group.cut') return { cut: query.cut, slot: 3, side: sides[round++ % sides.length] }
    return { slot: 3, index: 3, timeMs: 0, digest: 0, capture: 'c', entries: encode([]), count: 0, total: 0 }
  }
  const ask = async (_: string, query: unknown) =>
    ({ outcome: 'answered', result: answerTo(query as GroupQuery) }) as const
  const { groups } = await loadGroupStates(
    collect({ ask, outside }, { cluster: 'bank', map: now, madeMs: 0 }),
  )
  return groups.size
}

test('[RP10] a cut counts only if each group had the same leader since before it began', async () => {
  expect(await groupsWith([1, 1, 1])).toBe(1)
  await expect(groupsWith([1, 2, 2])).rejects.toThrow('group leadership keeps changing')
  await expect(groupsWith([1, 1, 2])).rejects.toThrow('group leadership keeps changing')
})

test('[BU14] a cut is made again if a group has begun meanwhile', async () => {
  const more = { ...(map.groups['bank.0'] as GroupConfig), group: 'bank.1', since: 2 }
  const later = { ...map, groups: { ...map.groups, 'bank.1': more } }
  const maps = [{ ...later, phases: { 'bank.1': 'begins' as const } }]
  const leads = [1, 1, 1]
  expect(await groupsWith(leads, async () => maps.shift() ?? later)).toBe(2)
})

/** The rows in the backup of an application whose followers lag. */
async function rowsFrom(leaderRows: unknown[], followerRows: unknown[] = leaderRows): Promise<unknown[]> {
  const nodes = ['n1', 'n2', 'n3'].map(nodeId)
  const three = initialMap({ nodes, keyspaces: { app: { shards: 1, replicas: 3 } } })
  const answerTo = (node: string, query: GroupQuery) => {
    const [role, applied, rows] = node === 'n1' ? ['leader', 3, leaderRows] : ['follower', 2, followerRows]
    if (query.type === 'group.status') return { role, node, applied }
    if (query.type === 'group.cut') return { cut: query.cut, slot: 3, side: 1 }
    if (query.type !== 'group.rows') return { base: 0, slots: [{ slot: 3, chosen: true, commands: [] }] }
    return query.slot > applied ? null : { slot: applied, entries: encode(rows), count: 1, total: 1 }
  }
  const ask = async (to: string, query: unknown) =>
    ({ outcome: 'answered', result: answerTo(to.slice(0, 2), query as GroupQuery) }) as const
  const frames = await Readable.from(
    collect({ ask, outside }, { cluster: 'app', map: async () => three, madeMs: 0 }),
  ).toArray()
  return frames.flatMap(frame => (frame.type === 'entries' ? decode(frame.entries) : []))
}

test('[BU28] the snapshot does not come from a replica that still has a deleted row', async () => {
  expect(await rowsFrom([], [['v/', 'app/acme/users', { value: 1, version: 1 }]])).toEqual([])
})

test('[BU29] stored responses lose their keys and values, unless they have an Idempotency-Key', async () => {
  const read = { status: 'committed', results: [{ value: 'acme', version: 1 }] }
  const redacted = await rowsFrom([
    ['r/', 's:1', { outcome: read }],
    ['r/', 's:2', { outcome: { status: 'refused', reason: 'checkFailed', detail: 'app/acme/users' } }],
  ])
  expect(JSON.stringify(redacted)).not.toContain('acme')
  expect(redacted).toMatchObject([
    ['r/', 's:1', { outcome: { committed: true } }],
    ['r/', 's:2', { outcome: { reason: 'checkFailed' } }],
  ])
  const unchanged = [
    ['r/', 'k:1', { outcome: read, retainUntilMs: 1 }],
    ['v/', 'app/a/users', { value: { outcome: read }, version: 1 }],
  ]
  expect(await rowsFrom(unchanged)).toEqual(unchanged)
})
