import { type IncomingMessage, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { setImmediate as nextIteration } from 'node:timers/promises'
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { createNodeServer, type NodeServer } from './server.ts'

let door: NodeServer
let url = ''
beforeEach(async () => {
  door = createNodeServer('n1', { admin: 'admin', isShopOpen: true })
  await door.listen('127.0.0.1', 0)
  url = `http://127.0.0.1:${(door.server.address() as AddressInfo).port}`
})
afterEach(() => {
  door.server.close()
  door.server.closeAllConnections()
})

describe('the server of a node', () => {
  test('is alive before it can serve', async () => {
    expect(await (await fetch(`${url}/healthz`)).json()).toEqual({ status: 'alive', node: 'n1' })
    const early = await fetch(`${url}/orders/find/1`)
    expect(early.status).toBe(503)
    expect(early.headers.get('retry-after')).toBe('1')
    expect(await early.json()).toMatchObject({ detail: 'node n1 is starting' })
  })

  test('passes requests on, and refuses callers without access with a problem document', async () => {
    door.serve(() => new Response('served'))
    expect(await (await fetch(`${url}/stock/x`)).text()).toBe('served')
    const refused = await fetch(`${url}/admin/status`)
    expect([refused.status, refused.headers.get('www-authenticate')]).toEqual([401, 'Bearer'])
    expect(refused.headers.get('content-type')).toBe('application/problem+json')
    expect(await refused.json()).toMatchObject({
      type: 'urn:synod:problem:unauthorized',
      title: 'Authentication is required',
      status: 401,
    })
  })

  test('passes on the answer of a route that does not allow a method', async () => {
    door.serve(() => new Response('served'))
    const headers = { Origin: 'https://evil.example' }
    const refused = await fetch(`${url}/stock/x`, { method: 'POST', headers })
    expect(await refused.json()).toMatchObject({
      type: 'urn:synod:problem:forbidden',
      title: 'The request is forbidden',
      status: 403,
    })
  })

  test('refuses unknown upgrades, and upgrades from strangers', async () => {
    door.serve(() => new Response('no such route', { status: 404 }))
    door.upgrades.add('/client')
    expect(await upgradeStatus(`${url}/stock/nowhere`, {})).toBe(404)
    expect(await upgradeStatus(`${url}/client`, {})).toBe(401)
    expect(await upgradeStatus(`${url}/client`, { Origin: 'https://evil.example' })).toBe(403)
  })

  test('refuses excess requests at the door, and keeps the connection', async () => {
    let served = 0
    const serve = () => {
      served++
      return new Response('served')
    }
    door.serve(serve, { isBusy: path => path === '/busy' })
    const refused = await fetch(`${url}/busy`, { method: 'POST', body: 'x'.repeat(100_000) })
    expect([refused.status, refused.headers.get('retry-after')]).toEqual([503, '1'])
    expect(refused.headers.get('connection')).not.toBe('close')
    expect(await refused.json()).toMatchObject({ type: 'urn:synod:problem:overloaded', status: 503 })
    expect(served).toBe(0)
    expect(await (await fetch(`${url}/stock/calm`)).text()).toBe('served')
  })

  test('drains: accepted requests are answered, and new ones are refused', async () => {
    let answer: (response: Response) => void = () => undefined
    let taken: () => void = () => undefined
    const reached = new Promise<void>(resolve => {
      taken = resolve
    })
    door.serve(() => {
      taken()
      return new Promise<Response>(resolve => {
        answer = resolve
      })
    })
    const inFlight = fetch(`${url}/stock/slow`)
    await reached
    let drained = false
    const draining = door.drain(60_000).then(() => {
      drained = true
    })
    await expect(fetch(`${url}/new`)).rejects.toThrow()
    expect(drained).toBe(false)
    answer(new Response('at last'))
    expect(await (await inFlight).text()).toBe('at last')
    await draining
  })

  test('[ND13] refuses connections while it is closed, also on those that it has answered, and listens again', async () => {
    const { port } = new URL(url)
    await (await fetch(`${url}/healthz`)).text()
    door.close()
    await expect(fetch(`${url}/healthz`)).rejects.toThrow()
    await door.listen('127.0.0.1', Number(port))
    expect((await fetch(`${url}/healthz`)).status).toBe(200)
  })

  test('drains at once if no request is in progress', async () => {
    // With a stopped clock, a drain that waits for any timeout loses the race, however slow the machine is.
    vi.useFakeTimers({ toFake: ['setTimeout', 'setInterval'] })
    onTestFinished(() => void vi.useRealTimers())
    const drained = door.drain(60_000).then(() => 'drained')
    expect(await Promise.race([drained, nextIteration('still waiting')])).toBe('drained')
  })
})

function upgradeStatus(target: string, headers: Record<string, string>): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    const asking = request(target, { headers: { Connection: 'Upgrade', Upgrade: 'websocket', ...headers } })
    asking.once('response', (response: IncomingMessage) => {
      response.resume()
      resolve(response.statusCode)
    })
    asking.once('upgrade', () => resolve(101))
    asking.once('error', reject)
    asking.end()
  })
}
