import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Relay } from './relay.ts'
import { relayHeaders } from './relay-headers.ts'

vi.mock('../gateway/principal.ts', () => ({ principalOf: () => ({ name: 'operator', role: 'operator' }) }))

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close().closeAllConnections())
  await once(server, 'listening')
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

test('a caller that disconnects just as the member responds causes no uncaught exception', async () => {
  const member = await serve((_, response) => response.end('ok'))
  const relay = new Relay({ node: 'n1', urlOf: () => member })
  const url = await serve((request, response) => {
    // Node.js publishes this just before it passes the member's response to the relay.
    const channel = 'http.client.response.finish'
    const disconnect = (): void => void (unsubscribe(channel, disconnect) && response.destroy())
    if (request.url === '/abandoned') subscribe(channel, disconnect)
    relay.handle(request, response)
  })
  const headers = { [relayHeaders.node]: 'n2' }
  await expect(fetch(`${url}/abandoned`, { headers })).rejects.toThrow('fetch failed')
  expect(await (await fetch(url, { headers })).text()).toBe('ok')
})
