import { once } from 'node:events'
import { Agent, createServer, get, type IncomingMessage, Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { createNodeServer } from '@synod/cluster/node/http/server.ts'
import { expect, onTestFinished, test, vi } from 'vitest'
import { mount } from './mount.ts'

test('[AP15] a client whose connection is busy goes away when the server has closed', async () => {
  const waiting: (() => void)[] = []
  const server = createServer((_request, response) => {
    waiting.push(() => response.end())
  })
  mount(server, '/_synod', createNodeServer('n1', { admin: 'admin', isClosed: true }))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  const agent = new Agent({ keepAlive: true, maxSockets: 1 })
  const answers = [1, 2].map(async () => {
    const [response] = (await once(get({ port, agent }), 'response')) as [IncomingMessage]
    response.resume()
    return response.headers.connection
  })
  await expect.poll(() => waiting.length).toBe(1)
  const closed = once(server, 'close')
  server.close()
  waiting.shift()?.()
  await expect.poll(() => waiting.length).toBe(1)
  waiting.shift()?.()
  expect(await Promise.all(answers)).toEqual(['keep-alive', 'close'])
  await closed
})

test("a tracing library that wraps every HTTP server sees only the application's requests", async () => {
  const emit = vi.spyOn(Server.prototype, 'emit')
  onTestFinished(() => emit.mockRestore())
  const server = createServer((_request, response) => response.end())
  mount(server, '/_synod', createNodeServer('n1', { admin: 'admin', isClosed: true }))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  const { port } = server.address() as AddressInfo
  for (const path of ['/_synod/healthz', '/orders'])
    expect((await fetch(`http://127.0.0.1:${port}${path}`)).status).toBe(200)
  const requests = emit.mock.calls.filter(([event]) => String(event) === 'request')
  expect(requests.map(([, request]) => (request as IncomingMessage).url)).toEqual(['/orders'])
})
