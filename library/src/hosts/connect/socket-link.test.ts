import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { InFlight, inFlightLimits } from '@synod/cluster/client/in-flight.ts'
import { decodeReceived, encode } from '@synod/runtime/protocol'
import { expect, onTestFinished, test, vi } from 'vitest'
import { type WebSocket, WebSocketServer } from 'ws'
import type { ClientRequest } from '../../data/groups/remote/client-protocol.ts'
import { SocketLink } from './socket-link.ts'

test('[CN12] requests do not queue behind long polls', async () => {
  const stalled = vi.spyOn(InFlight.prototype, 'awaitRoom')
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 })
  let received = 0
  server.on('connection', socket =>
    socket.on('message', (data: Buffer) => {
      received += (decodeReceived(data) as unknown[]).length
    }),
  )
  await once(server, 'listening')
  const link = new SocketLink(
    `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    'token',
    undefined,
  )
  onTestFinished(() => {
    stalled.mockRestore()
    link.close()
    server.close()
  })
  const polls = 2 * inFlightLimits.ahead
  for (let count = 0; count < polls; count++)
    void link.request({ type: 'app.forward' } as ClientRequest, 60_000)
  void link.request({ type: 'app.hello' }, 60_000)
  await expect.poll(() => received).toBe(polls + 1)
  expect(stalled).not.toHaveBeenCalled()
})

test.each([
  ['completes', 60_000, 500, 'forwarded'],
  ['exceeds the deadline', 3_000, 500, 'noAnswer'],
  ['stalls', 60_000, 3_000, 'noAnswer'],
])('[CN31] a request waits for a slow response until it %s', async (_, maxWaitMs, pauseMs, type) => {
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 })
  await once(server, 'listening')
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] })
  const link = new SocketLink(
    `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    'token',
    undefined,
  )
  onTestFinished(() => {
    link.close()
    server.close()
    vi.useRealTimers()
  })
  const response = link.request({ type: 'app.forward' } as ClientRequest, 2_000, undefined, maxWaitMs)
  const [socket] = (await once(server, 'connection')) as [WebSocket]
  await once(socket, 'message')
  const frame = encode([[0, { type: 'forwarded', portion: 'x'.repeat(20_000) }]])
  for (let at = 0; at < frame.length; at += 2_000) {
    socket.send(frame.subarray(at, at + 2_000), { fin: at + 2_000 >= frame.length })
    // The pong shows that the client has read the fragment.
    socket.ping()
    await once(socket, 'pong')
    await vi.advanceTimersByTimeAsync(pauseMs)
    await new Promise(setImmediate)
  }
  expect((await response).type).toBe(type)
})
