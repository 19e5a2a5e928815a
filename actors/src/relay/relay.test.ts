/** One relay by hand: whom it asks, and what it passes on. */
import { address, nodeId } from '@synod/runtime/protocol'
import { startActor } from '@synod/runtime/testing'
import { expect, test } from 'vitest'
import { nodeActors } from '../placement.ts'
import { type Pass, relayOn } from '../replicated/relay-routes.ts'
import { initialMap } from '../sharding/initial-map.ts'
import { type RelayConfig, relay } from './relay.ts'

const n1 = nodeId('n1')
const n2 = nodeId('n2')
const n3 = nodeId('n3')
const n4 = nodeId('n4')
const user = address(n2, 'session', 'main')
const config = { nodes: [n1, n2, n3, n4], users: [user] }
const start = () => startActor(relay, config, {}, { self: relayOn(n2) })

const asked: Pass = { type: 'pass', from: relayOn(n2), to: relayOn(n1), message: { type: 'detourAsked' } }
const found: Pass = { type: 'pass', from: relayOn(n1), to: relayOn(n2), message: { type: 'detourFound' } }

test('[DT1] a node that is not heard is asked over all that are heard, again and again', () => {
  const actor = start()
  actor.peer(n3, false)
  expect(actor.peer(n1, false).sent).toEqual([{ to: relayOn(n4), message: asked }])
  actor.peer(n3, true)
  expect(actor.timer('ask').sent).toEqual([n3, n4].map(node => ({ to: relayOn(node), message: asked })))
  const told = { type: 'detours', over: { n1: n3 }, away: [] }
  expect(actor.message(relayOn(n3), found).sent).toEqual([{ to: user, message: told }])
  // The first way stays as long as it works.
  expect(actor.message(relayOn(n4), found).sent).toEqual([])
})

test('[DT2] a message is passed on once, and arrives from its sender', () => {
  const actor = start()
  const from = address(n1, 'session', 'main')
  const message = { type: 'submit' }
  const further: Pass = { type: 'pass', from, to: address(n3, 'learner', 'kv.0'), message }
  expect(actor.message(from, further).sent).toEqual([{ to: relayOn(n3), message: further }])
  expect(actor.message(relayOn(n4), further).sent).toEqual([])
  const here: Pass = { type: 'pass', from, to: user, message }
  expect(actor.message(relayOn(n3), here).sent).toEqual([
    { to: user, message: { type: 'passed', from, message } },
  ])
})

test('[DT3] a detour ends when nobody has confirmed it for a while', () => {
  const actor = start()
  actor.peer(n1, false)
  actor.message(relayOn(n3), found)
  for (let asks = 0; asks < 3; asks++) actor.timer('ask')
  expect(actor.describe()).toEqual({ away: ['n1'], detours: { n1: 'n3' } })
  const { sent } = actor.timer('ask')
  expect(sent).toContainEqual({ to: user, message: { type: 'detours', over: {}, away: [n1] } })
  expect(actor.describe()).toEqual({ away: ['n1'], detours: {} })
})

test('[DT3] a detour ends when an answer comes directly, too', () => {
  const actor = start()
  actor.peer(n1, false)
  actor.message(relayOn(n3), found)
  expect(actor.peer(n1, true).sent).toEqual([{ to: relayOn(n1), message: asked }])
  expect(actor.timer('ask').sent).toContainEqual({ to: relayOn(n1), message: asked })
  const direct: Pass = { ...found, message: { type: 'detourAsked' } }
  // Only one direction is known to work.
  expect(actor.message(relayOn(n1), direct).sent).toEqual([
    { to: relayOn(n1), message: { ...asked, message: { type: 'detourFound' } } },
  ])
  expect(actor.message(relayOn(n1), found).sent).toEqual([
    { to: user, message: { type: 'detours', over: {}, away: [] } },
  ])
})

test('[DT3] a detour ends with the node between, and the others are asked at once', () => {
  const actor = start()
  actor.peer(n1, false)
  actor.message(relayOn(n3), found)
  const { sent } = actor.peer(n3, false)
  expect(sent).toContainEqual({ to: user, message: { type: 'detours', over: {}, away: [n1, n3] } })
  expect(sent).toContainEqual({ to: relayOn(n4), message: asked })
})

test('[DT4] sessions and the front doors of groups use detours, logs do not', () => {
  const map = initialMap({ nodes: [n1, n2], keyspaces: { kv: { shards: 1, replicas: 2 } } })
  const configs = nodeActors({ node: n1, map }).flatMap(({ type, config }) =>
    type === relay ? [config] : [],
  )
  expect(configs.flatMap(config => (config as RelayConfig).users)).toEqual(
    ['session/main', 'learner/kv.0', 'learner/directory'].map(actor => `n1/${actor}`),
  )
})

test('[DT1] a detour may lead over a node that joined later', () => {
  const actor = startActor(relay, { ...config, nodes: [n1, n2] }, {}, { self: relayOn(n2) })
  actor.peer(n4, true)
  expect(actor.peer(n1, false).sent).toContainEqual({ to: relayOn(n4), message: asked })
})
