import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { LinkDelay } from './link-delay.ts'
import { envelope, listen, makeMesh, n1, n2, until } from './mesh.fixture.ts'

/** The round trip takes 10 ms, and a large write began at 1,000 ms. */
function writing(): LinkDelay {
  const delay = new LinkDelay()
  delay.onHeartbeat(true)
  delay.onPingSent(0)
  delay.onPong(0, 10)
  delay.onWrite(1 << 20)
  expect(delay.needsProbe).toBe(true)
  delay.onPingSent(1_000)
  return delay
}

test('[MS50] the timeout outlasts a slow write, and then returns to two round trips', () => {
  const delay = writing()
  expect(delay.timeoutMs(8_800, 9_000)).toBeGreaterThan(8_000)
  delay.onPong(1_000, 9_010)
  expect([delay.timeoutMs(10_000, 10_000), delay.timeoutMs(40_000, 40_000)]).toEqual([32_020, 20])
})

test('[MS50] a peer that is silent, does not hear, or was paused delays no election', () => {
  const delay = writing()
  expect(delay.timeoutMs(1_000, 9_000)).toBeLessThan(400)
  delay.onHeartbeat(false)
  expect(delay.timeoutMs(9_000, 9_000)).toBeLessThan(400)
  delay.onStall(9_000)
  delay.onPong(1_000, 9_010)
  expect(delay.timeoutMs(9_010, 9_010)).toBe(20)
})

test('[MS52] a link stays up while a frame arrives slowly', async () => {
  const [first, second] = [await listen(), await listen()]
  const sockets: Socket[] = []
  const proxy = createServer({ noDelay: true }, near => {
    const far = connect({ port: second.port, host: '127.0.0.1', noDelay: true })
    for (const socket of [near, far]) sockets.push(socket.on('error', () => socket.destroy()))
    near.pipe(far).pipe(near)
  })
  await new Promise<void>(resolve => proxy.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy()
    proxy.close()
  })
  let nowMs = 0
  const options = { monotonicMs: () => nowMs, limits: { heartbeatMs: 5, silenceMs: 30 } }
  const receiver = makeMesh('n2', second, { n1: first.port }, options)
  const sender = makeMesh(
    'n1',
    first,
    { n2: (proxy.address() as AddressInfo).port },
    { ...options, monotonicMs: () => 0 },
  )
  await until(() => sender.link(n2).rttMs !== undefined && receiver.link(n1).rttMs !== undefined, 'the link')
  const { links } = receiver.link(n1)
  const [near, far] = sockets.slice(-2) as [Socket, Socket]
  near.unpipe(far)
  sender.mesh.transmit(n2, [envelope(n1, n2, 'x'.repeat(14_000))])
  await until(() => near.readableLength >= 14_000, 'the frame at the proxy')
  // Heartbeats may precede the frame, so its first bytes arrive separately.
  const held: Buffer = near.read()
  const start = held.indexOf('xxxx')
  near.unshift(held.subarray(start))
  far.write(held.subarray(0, start))
  await until(() => {
    far.write(near.read(1))
    return receiver.mesh.timeoutMs(n1) > 0
  }, 'the start of the frame')
  for (let step = 1; step <= 10; step++) {
    nowMs += 10
    const { sentBytes } = receiver.link(n1)
    far.write(near.read(1_000))
    await until(() => receiver.mesh.timeoutMs(n1) >= 350 + 40 * step, 'progress')
    await until(() => receiver.link(n1).sentBytes > sentBytes, 'a heartbeat')
  }
  expect(receiver.received).toEqual([])
  near.pipe(far)
  await until(() => receiver.received.length === 1, 'the message')
  expect(receiver.link(n1)).toMatchObject({ reachable: true, links })
})
