import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { decode, encode } from '@synod/runtime/protocol'
import { expect, onTestFinished, test } from 'vitest'
import { WebSocketServer } from 'ws'
import { AccessDenied, connect, IndefiniteError, Unavailable } from './index.ts'

/** A node that responds to upgrades with `status`. With `revokes`, the next frame makes it reject the token. */
async function node(status: number) {
  const state = { status, revokes: false, url: '' }
  const server = new WebSocketServer({
    port: 0,
    host: '127.0.0.1',
    verifyClient: (_, done) => done(state.status === 101, state.status),
  })
  server.on('connection', socket =>
    socket.on('message', (data: Buffer) => {
      if (state.revokes) {
        state.status = 401
        socket.terminate()
      } else socket.send(encode((decode(data) as [number][]).map(([number]) => [number, [{ version: 1 }]])))
    }),
  )
  onTestFinished(() => server.close())
  await once(server, 'listening')
  state.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  return state
}

/** The default deadline exceeds the test's timeout. */
function open(nodes: readonly { url: string }[], deadlineMs = 600_000) {
  const db = connect(
    nodes.map(({ url }) => url),
    { deadlineMs },
  )
  onTestFinished(() => db.close())
  return db
}

test.each([401, 403])(
  '[CL40] status %i is AccessDenied and Unavailable, until one node accepts the token',
  async status => {
    const nodes = [await node(status), await node(status)] as const
    const db = open(nodes)
    const error = await db.transaction(tx => tx.get('kv', 'a')).catch(error => error)
    expect([error instanceof AccessDenied, error instanceof Unavailable]).toEqual([true, true])
    expect(error).toMatchObject({ name: 'AccessDenied', code: 'SYNOD_ACCESS_DENIED', definite: true })
    nodes[1].status = 101
    await expect.poll(() => db.put('kv', 'a', 1)).toBe(1)
    expect(await open(nodes).put('kv', 'a', 1)).toBe(1)
  },
)

test('[CL40] of the calls in flight, only writes have an unknown outcome', async () => {
  const db = open([Object.assign(await node(101), { revokes: true })])
  await Promise.all([
    expect(db.put('kv', 'a', 1)).rejects.toThrow(IndefiniteError),
    expect(db.get('kv', 'a')).rejects.toThrow(AccessDenied),
    expect(db.run([{ op: 'get', keyspace: 'kv', key: 'a' }])).rejects.toThrow(AccessDenied),
  ])
  await expect(db.put('kv', 'a', 1)).rejects.toThrow(AccessDenied)
})

test('[CL40] an unavailable node does not hide a rejection, and is not taken for one', async () => {
  const nodes = [await node(503), await node(401)] as const
  const db = open(nodes, 20)
  const failure = () => db.get('kv', 'a').catch(({ name }) => name)
  await expect.poll(failure).toBe('AccessDenied')
  nodes[1].status = 503
  await expect.poll(failure).toBe('Unavailable')
})
