/** Which maps are accepted, and which calls wait for one. */
import { address, nodeId } from '@synod/runtime/protocol'
import { beforeEach, expect, it } from 'vitest'
import { initialMap } from '../sharding/initial-map.ts'
import { locate, type ShardMap } from '../sharding/shard-map.ts'
import {
  actor,
  afresh,
  answers,
  anySent,
  k0,
  map,
  only,
  put,
  runs,
  sentOf,
  submits,
  tickUntil,
  transact,
  type Wire,
} from './session.fixture.ts'

beforeEach(afresh)

const newer: ShardMap = {
  ...initialMap({ nodes: [nodeId('n3'), nodeId('n1')], keyspaces: { kv: { shards: 2, replicas: 2 } } }),
  epoch: 2,
}
const id = { session: 'client', sequence: 3 }
const tx = `${id.session}:${id.sequence}`

/** A group with epoch 2 refuses the message, so the session fetches the map. */
function fetchAfter({ to, message }: Wire): { readonly to: Wire['to']; readonly tag: number } {
  const { send, tag } = message as { send?: number; tag?: number }
  const echo = { ...(send === undefined ? {} : { send }), ...(tag === undefined ? {} : { tag }) }
  const group = to.split('/')[2] ?? ''
  const fetch = only(sentOf(actor.message(to, { type: 'wrongEpoch', group, epoch: 2, tx, ...echo })))
  expect(fetch.message.type).toBe('getMap')
  return { to: fetch.to, tag: (fetch.message as unknown as { tag: number }).tag }
}

it('[EX8] an older map replaces nothing, and calls that wait for a newer one go on waiting', () => {
  const { to, tag } = fetchAfter(only(sentOf(actor.request(transact([put(k0)], { id })))))
  const older = actor.message(to, { type: 'map', map: { ...newer, epoch: 0 }, tag })
  expect([older.sent, older.replies]).toEqual([[], []])
  expect(actor.state.map).toEqual(map)
  expect(runs(tickUntil(anySent))).toMatchObject([{ outcome: { status: 'committed' } }])
})

it('[EX8] a call that was planned before the present map needs no directory', () => {
  const { to, message } = only(submits(actor.request(transact([put(k0)], { id }))))
  actor.message(to, { type: 'map', map: newer })
  const refusal = { type: 'wrongEpoch', group: 'kv.0', epoch: 2, tx, send: message.send } as const
  expect(only(submits(actor.message(to, refusal as never))).message).toMatchObject({
    type: 'submit',
    epoch: 2,
  })
})

it('[EX8] a map that is told serves the calls that wait for one', () => {
  const { to } = fetchAfter(only(sentOf(actor.request(transact([put(k0)], { id })))))
  expect(only(submits(actor.message(to, { type: 'map', map: newer }))).message.epoch).toBe(2)
})

it('[EX15] a map from an earlier request does not answer the current one', () => {
  const { to, tag } = fetchAfter(only(sentOf(actor.request(transact([put(k0)], { id })))))
  expect(actor.message(to, { type: 'map', map: newer, tag: tag - 1 }).sent).toEqual([])
  expect(actor.state.map).toEqual(map)
  expect(actor.state.firstTag + (actor.state.mapCall ?? 0)).toBe(tag)
  expect(only(submits(actor.message(to, { type: 'map', map: newer, tag }))).message.epoch).toBe(2)
  expect(actor.state.mapCall).toBeUndefined()
})

it('[EX8, EX12] a lookup planned with an old map is planned again with the new one', () => {
  const request = { type: 'lookup', id, keyspace: 'kv', key: k0, deadlineMs: 10_000 } as const
  const { to, tag } = fetchAfter(only(sentOf(actor.request(request))))
  const again = only(sentOf(actor.message(to, { type: 'map', map: newer, tag })))
  const message = again.message as { readonly type: string; readonly tag: number }
  expect(message).toEqual({ type: 'lookup', id, tag: message.tag, epoch: newer.epoch })
  expect(again.to.split('/')[2]).toBe(locate(newer, 'kv', k0)?.group)
  const outcome = { status: 'unavailable', detail: 'nothing is known' } as const
  expect(
    answers(actor.message(again.to, { type: 'submitted', id, outcome, tag: message.tag })),
  ).toMatchObject([{ outcome }])
})

it('[SH16] a call to a group that has ended goes where its keys are now', () => {
  const gone = locate(map, 'kv', k0)?.group ?? ''
  const { [gone]: _, ...groups } = map.groups
  const group = Object.keys(groups).find(name => name !== 'directory') ?? ''
  const shards = [{ shard: 'kv.0', group, from: 0, to: 2 ** 32 }]
  const after: ShardMap = { epoch: 5, groups, keyspaces: { kv: { partition: 'hash', shards } } }
  const { to } = only(sentOf(actor.request(transact([put(k0)], { id }))))
  actor.message(to, { type: 'map', map: after })
  const fetch = only(sentOf(tickUntil(anySent)))
  const { tag } = fetch.message as unknown as { tag: number }
  expect(only(submits(actor.message(fetch.to, { type: 'map', map: after, tag }))).to).toContain(`/${group}`)
})

it.each([
  ['kv.7', 1, true],
  ['kv.7', 2, false],
  ['kv.0', 1, false],
])('[RP18] by the first map, %s of epoch %i has ended: %s', (group, since, hasEnded) => {
  const { sent } = actor.message(address(nodeId('n1'), 'learner', group), {
    type: 'hasGroupEnded',
    group,
    since,
  })
  expect(sent.map(({ message }) => message)).toEqual(hasEnded ? [{ type: 'replica.ends' }] : [])
})
