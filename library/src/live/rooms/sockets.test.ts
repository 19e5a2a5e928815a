/** Rooms over real sockets: a member, and servers that use `connect`. */
import { once } from 'node:events'
import { globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { adminToken } from '@synod/cluster/node/http/auth/access.ts'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { WebSocket } from 'ws'
import { createClient } from '../../browser/index.ts'
import { connect, type Joined, join, serve } from '../../index.ts'
import { Lot } from '../live.fixture.ts'
import { boards, enter } from './rooms.fixture.ts'

const data = mkdtempSync(`${tmpdir()}/synod-rooms-`)
const secret = 'a secret of the test'
const server = createServer()
const authenticate = ({ token = 'guest' }) => ({ user: token })
const logged: unknown[] = []
const logger = { info() {}, warn() {}, error: (...entry: unknown[]) => void logged.push(entry) }
const timeout = 60_000
let member: Joined
let origin: string

async function listen(one: Server): Promise<string> {
  await once(one.listen(0, '127.0.0.1'), 'listening')
  return `http://127.0.0.1:${(one.address() as AddressInfo).port}`
}

beforeAll(async () => {
  member = await join({ actors: [Lot], data, server, secret, deadlineMs: timeout, logger })
  origin = await listen(server)
  serve(member, { server, api: boards, authenticate })
})

afterAll(async () => {
  await member.leave()
  server.close()
  rmSync(data, { recursive: true })
})

async function startServer(token: string): Promise<string> {
  const app = await connect({ urls: [origin], token, actors: [Lot], deadlineMs: timeout, logger })
  const own = createServer()
  serve(app, { server: own, api: boards, authenticate })
  onTestFinished(async () => {
    await app.close()
    own.close()
  })
  return listen(own)
}

function visit(url: string, token: string, id: string) {
  const client = createClient<typeof boards>({ url: `${url}/live`, token })
  onTestFinished(client.$close)
  return { client, ...enter(client.board, id, { x: 0 }) }
}

test('[PR1] a member and a client share a room, whose values reach no file', async () => {
  const [ann, bob] = [
    visit(origin, 'ann', 'b1'),
    visit(await startServer(adminToken(secret)), 'private-name', 'b1'),
  ]
  await expect.poll(() => ann.state().others.length + bob.state().others.length, { timeout }).toBe(2)
  await member.get(Lot, 'written').set({ category: 'stored-value' })
  bob.set({ x: 1, text: 'private-state' })
  await expect.poll(() => ann.state().others[0]?.state.x, { timeout }).toBe(1)
  const hasEvent = () => {
    bob.emit('private-event')
    return ann.events.length > 0
  }
  await expect.poll(hasEvent, { timeout }).toBe(true)
  bob.client.$close()
  await expect.poll(() => ann.state().others, { timeout }).toEqual([])
  const files = globSync('**/*', { cwd: data, withFileTypes: true }).filter(entry => entry.isFile())
  const content = Buffer.concat(files.map(({ parentPath, name }) => readFileSync(`${parentPath}/${name}`)))
  const values = ['stored-value', 'private-state', 'private-event', '"badge"']
  expect(values.filter(value => content.includes(value))).toEqual(['stored-value'])
})

test('[PR11] a server without write permission has no rooms, and logs why', async () => {
  const response = await fetch(`${origin}/_synod/admin/tokens/reader`, {
    method: 'PUT',
    headers: { authorization: `Bearer ${adminToken(secret)}`, 'content-type': 'application/json' },
    body: JSON.stringify({ read: ['app'] }),
  })
  const { token } = (await response.json()) as { token: string }
  const page = visit(await startServer(token), 'ann', 'b2')
  await expect.poll(() => page.state().error?.code, { timeout }).toBe('INTERNAL')
  expect(logged.flat()).toContainEqual(
    expect.objectContaining({
      err: expect.objectContaining({ message: expect.stringContaining('lacks write permission') }),
    }),
  )
  expect(await page.client.price.read('a')).toBe(0)
})

test('[LQ28] a page of 0.8.0 keeps its queries and mutations', async () => {
  const socket = new WebSocket(`${origin}/live`)
  const received: { type: string; keysExpireAt?: number }[] = []
  const send = (message: object) => socket.send(JSON.stringify(message))
  onTestFinished(() => socket.terminate())
  socket.on('message', text => received.push(JSON.parse(String(text))))
  await once(socket, 'open')
  send({ type: 'hello', version: 1, revision: 2 })
  await expect.poll(() => received[0]?.type, { timeout }).toBe('welcome')
  send({ type: 'subscribe', id: 1, name: 'price', args: '"old"', isBatched: true })
  const call = {
    key: 'key-of-old-page',
    client: 'key-of-old-page',
    sequence: 1,
    isInDoubt: false,
    isOrdered: false,
  }
  send({ type: 'mutate', name: 'raise', args: '"old"', expiresAt: received[0]?.keysExpireAt, ...call })
  for (const type of ['result', 'response'])
    await expect
      .poll(() => received, { timeout })
      .toContainEqual(expect.objectContaining({ type, outcome: { data: 1 } }))
})
