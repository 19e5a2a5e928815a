import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { decodeReceived } from '@synod/runtime/protocol'
import { expect, onTestFinished, test, vi } from 'vitest'
import { WebSocketServer } from 'ws'
import { InFlight, inFlightLimits } from '../../client/in-flight.ts'
import type { ClientRequest } from './protocol.ts'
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
