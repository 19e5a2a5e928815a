import { EventEmitter } from 'node:events'
import { expect, test } from 'vitest'
import type { WebSocket } from 'ws'
import { nodeId } from '../address.ts'
import { closeCodes } from './close-codes.ts'
import { decodeFrame, encodeEnvelopes } from './frame.ts'
import { Link } from './link.ts'
import { accepterAlone, connected, envelope, n1, n2, until } from './mesh.fixture.ts'
import { defaultMeshLimits } from './options.ts'
import { unauthorizedPeer } from './unauthorized-peer.fixture.ts'

test.each<[string, (socket: WebSocket) => void, number]>([
  ['bytes that are no frame', socket => socket.send(Buffer.from([0xff, 1, 2])), closeCodes.notAFrame],
  ['text', socket => socket.send('hello?'), closeCodes.notAFrame],
  ['a frame that is too large', socket => socket.send(Buffer.alloc(30_000)), closeCodes.tooBig],
  [
    'an envelope in the name of a third node',
    socket =>
      socket.send(encodeEnvelopes({ incarnation: '1-x', turn: 0 }, [envelope(nodeId('n3'), n2, 'forged')])),
    closeCodes.notAFrame,
  ],
])('[MS9] %s closes that link with its code, never the node', async (_, speak, code) => {
  const mesh = await accepterAlone({ maxPayloadBytes: 20_000 })
  const peer = await unauthorizedPeer(mesh)
  await peer.shakeHands()
  await until(() => mesh.reachable.get(n1) === true, 'connected')
  speak(peer.socket)
  expect((await peer.closed).code).toBe(code)
  await until(() => mesh.reachable.get(n1) === false, 'link gone')
  expect(mesh.received).toEqual([])
  const good = await unauthorizedPeer(mesh)
  await good.shakeHands()
  good.socket.send(encodeEnvelopes({ incarnation: '1-x', turn: 0 }, [envelope(n1, n2, 'fine')]))
  await until(() => mesh.received.length === 1, 'the mesh goes on')
})

test('[MS8] a large turn is split, in order, below the largest frame', async () => {
  const [a, b] = await connected({ limits: { frameBytes: 10_000, maxPayloadBytes: 30_000 } })
  const sent = Array.from({ length: 300 }, (_, index) => envelope(n1, n2, { index, body: 'x'.repeat(1_000) }))
  a.mesh.transmit(n2, sent)
  await until(() => b.received.length === sent.length, 'all arrived')
  expect(b.received.map(({ envelope }) => envelope)).toMatchObject(sent)
})

test('[MS10] messages of an older life are dropped', async () => {
  const [a, b] = await connected({}, { claimed: () => false })
  a.mesh.transmit(n2, [envelope(n1, n2, 'from the past')])
  await until(() => b.link(n1).dropped === 1, 'counted')
  expect(b.received).toEqual([])
})

test('[MS11] the queue for a peer that does not read is bounded, and dropped messages are counted', async () => {
  const mesh = await accepterAlone({ queueBytes: 200_000 })
  const peer = await unauthorizedPeer(mesh)
  await peer.shakeHands()
  await until(() => mesh.reachable.get(n1) === true, 'connected')
  peer.socket.pause()
  const message = envelope(n2, n1, 'x'.repeat(50_000))
  let tries = 0
  await until(() => {
    tries++
    mesh.mesh.transmit(n1, [message])
    return mesh.lost.length > 20
  }, 'the queue is full')
  const { queuedBytes, sent, dropped } = mesh.link(n1)
  expect(queuedBytes).toBeLessThan(300_000)
  expect(sent + dropped).toBe(tries)
  expect(dropped).toBe(mesh.lost.length)
})

test('[MS11] so is the queue when a turn brings many large messages at once', async () => {
  const mesh = await accepterAlone({ queueBytes: 200_000, maxPayloadBytes: 500_000 })
  const peer = await unauthorizedPeer(mesh)
  await peer.shakeHands()
  await until(() => mesh.reachable.get(n1) === true, 'connected')
  peer.socket.pause()
  const turn = Array.from({ length: 1_000 }, () => envelope(n2, n1, 'x'.repeat(50_000)))
  mesh.mesh.transmit(n1, turn)
  const { queuedBytes, sent, dropped } = mesh.link(n1)
  expect(queuedBytes).toBeLessThan(200_000 + 500_000)
  expect(dropped).toBeGreaterThan(0)
  expect(sent + dropped).toBe(turn.length)
  expect(dropped).toBe(mesh.lost.length)
})

test.each([
  ['small frames', 10, true, 'heartbeat,resumed'],
  ['no frames', 0, true, Array(6).fill('heartbeat').join()],
  ['large frames', 5_000, true, Array(6).fill('heartbeat').join()],
  ['an unreachable peer', 10, false, Array(6).fill('suspicion').join()],
])('[MS60] the pings of six intervals with %s', (_, bytes, isReachable, purposes) => {
  const written: Uint8Array[] = []
  const socket = Object.assign(new EventEmitter(), {
    bufferedAmount: 0,
    send: (frame: Uint8Array) => written.push(frame),
  })
  const ports = {
    claim: () => ({ incarnation: '1-a', turn: 1 }),
    monotonicMs: () => 1,
  }
  const traffic = { sent: 0, received: 0, dropped: 0, sentBytes: 0, receivedBytes: 0 }
  const link = new Link(n2, socket as never, ports as never, defaultMeshLimits, traffic, () => undefined, {
    sent: -1,
    received: -1,
  })
  for (let beat = 0; beat < 6; beat++) {
    if (bytes > 0) link.send([envelope(n1, n2, 'x'.repeat(bytes))])
    link.beat(isReachable)
  }
  const frames = written.map(frame => decodeFrame(frame, n1, n2))
  expect(frames.flatMap(frame => (frame.kind === 'ping' ? [frame.purpose] : [])).join()).toBe(purposes)
})
