import type { AddressInfo } from 'node:net'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { createNodeServer } from '../http/server.ts'
import { outcomeOfAnswer, outcomeOfStatus } from './latencies.ts'

const door = createNodeServer('n1', { admin: 'admin', isShopOpen: true })
let url = ''
beforeAll(async () => {
  await door.listen('127.0.0.1', 0)
  url = `http://127.0.0.1:${(door.server.address() as AddressInfo).port}`
})
afterAll(() => {
  door.server.close()
})

const answered = (result: object) => outcomeOfAnswer({ outcome: 'answered', result })

test('a request has the same outcome over HTTP and over the client socket', () => {
  const transacted = (status: string) => answered({ type: 'transacted', outcome: { status } })
  expect([outcomeOfStatus(200), transacted('committed')]).toEqual(['ok', 'ok'])
  expect([outcomeOfStatus(409), transacted('refused')]).toEqual(['refused', 'refused'])
  expect([outcomeOfStatus(422), transacted('conflictingRequest')]).toEqual(['refused', 'refused'])
  expect([outcomeOfStatus(503), transacted('overloaded')]).toEqual(['unavailable', 'unavailable'])
  expect([outcomeOfStatus(504), transacted('unknown')]).toEqual(['unknown', 'unknown'])
  expect([outcomeOfStatus(410), transacted('expired')]).toEqual(['unknown', 'unknown'])
  expect(answered({ type: 'read', status: 'ok', values: [] })).toBe('ok')
  expect(answered({ type: 'routes' })).toBe('ok')
  expect(outcomeOfAnswer({ outcome: 'refused', reason: 'overloaded' })).toBe('unavailable')
  expect(outcomeOfAnswer({ outcome: 'timeout' })).toBe('unknown')
})

test('the end of each HTTP request is told, also if the client left before its answer', async () => {
  const told: unknown[] = []
  let tell = () => {}
  const ended = new Promise<void>(resolve => {
    tell = resolve
  })
  const client = new AbortController()
  door.serve(
    request => {
      if (!request.url.endsWith('/stock/slow')) return new Response('', { status: 404 })
      client.abort()
      return new Response('x'.repeat(64 * 1024 * 1024))
    },
    {
      ended(method, path, status) {
        told.push([method, path, status])
        if (told.length === 2) tell()
      },
    },
  )
  await (await fetch(`${url}/stock/quick?with=query`)).text()
  await expect(fetch(`${url}/stock/slow`, { method: 'PUT', signal: client.signal })).rejects.toThrow(
    'aborted',
  )
  await ended
  expect(told).toEqual([
    ['GET', '/stock/quick', 404],
    ['PUT', '/stock/slow', undefined],
  ])
})
