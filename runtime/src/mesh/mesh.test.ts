import { expect, test } from 'vitest'
import { WebSocket, WebSocketServer } from 'ws'
import type { Json } from '../actor.ts'
import { closeCodes } from './close-codes.ts'
import {
  accepterAlone,
  connected,
  envelope,
  listen,
  type MeshChanges,
  makeMesh,
  n1,
  n2,
  pair,
  until,
} from './mesh.fixture.ts'
import { unauthorizedPeer } from './unauthorized-peer.fixture.ts'

test('[MS1] there is one link for each pair, dialled by the smaller id', async () => {
  const [a, b] = await connected()
  a.mesh.transmit(n2, [envelope(n1, n2, 'hello')])
  b.mesh.transmit(n1, [envelope(n2, n1, 'and back')])
  await until(() => a.received.length === 1 && b.received.length === 1, 'both heard')
  expect(a.received[0]).toMatchObject({ peer: n2, envelope: envelope(n2, n1, 'and back') })
  expect([a.link(n2).links, b.link(n1).links]).toEqual([1, 1])
})

test('[MS1] a node does not accept a link that it should dial itself', async () => {
  const mesh = makeMesh('n1', await listen(), { n2: 1 })
  const { closed, sayHello } = await unauthorizedPeer(mesh, n2)
  sayHello()
  expect((await closed).code).toBe(closeCodes.dialsBack)
})

test('[MS2] other upgrades and plain HTTP on the same port are left alone', async () => {
  const [a] = await connected()
  const others = new WebSocketServer({ noServer: true })
  a.server.on('upgrade', (request, socket, head) => {
    if (request.url === '/client')
      others.handleUpgrade(request, socket, head, client => client.send('welcome'))
  })
  const client = new WebSocket(`ws://127.0.0.1:${a.port}/client`)
  const said = await new Promise(resolve => client.once('message', data => resolve(String(data))))
  client.terminate()
  expect(said).toBe('welcome')
  expect(await (await fetch(`http://127.0.0.1:${a.port}/`)).text()).toBe('http')
})

test("[MS3] each side learns the other's sightings of it", async () => {
  const testimony = { settled: true, sightings: new Map([[n2, { incarnation: '3-n2', turn: 99 }]]) }
  const [, b] = await connected({ testimony: () => testimony })
  expect(b.witnessed).toMatchObject([{ peer: n1, claim: { incarnation: '1-n1', turn: 7 }, testimony }])
})

test('[MS3] a peer that has settled since its answer is asked again, over a new link', async () => {
  let asked = 0
  const [a, b] = await pair({}, { confirmed: () => ++asked !== 1 })
  await until(() => b.witnessed.length === 2 && a.reachable.get(n2) === true, 'asked again')
  expect(a.logged.join()).toContain('askAgain')
})

test('[MS13] lost links come back, and everything is counted', async () => {
  const [a, b] = await connected()
  await b.mesh.stop()
  await until(() => a.link(n2).state !== 'connected' && a.reachable.get(n2) === false, 'n1 notices')
  a.mesh.transmit(n2, [envelope(n1, n2, 'lost')])
  expect(a.link(n2)).toMatchObject({ state: expect.not.stringMatching('connected'), dropped: 1, sent: 0 })
  expect(a.lost).toEqual([envelope(n1, n2, 'lost')])
  // Read from the log, because a failed dial in the meantime leaves a later reason in the status.
  expect(a.logged.join()).toContain('the peer closed: stopping: this node is stopping')
  const again = makeMesh('n2', b, { n1: a.port })
  await until(() => a.reachable.get(n2) === true, 'connected again')
  a.mesh.transmit(n2, [envelope(n1, n2, 'found')])
  await until(() => again.received.length === 1, 'delivered')
  expect(a.link(n2)).toMatchObject({ links: 2, sent: 1 })
})

test('[MS21] both ends note the same link, and why it went down', async () => {
  const notes: Record<string, Json>[] = []
  const note: MeshChanges['note'] = (name, attributes) => notes.push({ name, ...attributes })
  const [, b] = await connected({ note }, { note })
  expect(notes).toHaveLength(2)
  const link = notes[0]?.link
  await b.mesh.stop()
  await until(() => notes.length === 4, 'both ends have noted the end')
  expect(notes).toEqual([
    ...notes.slice(0, 2).map(({ peer }) => ({ name: 'link up', peer, link })),
    {
      name: 'link down',
      peer: expect.any(String),
      link,
      why: expect.stringContaining('this node is stopping'),
      cause: 'stopping',
      byPeer: expect.any(Boolean),
    },
    {
      name: 'link down',
      peer: expect.any(String),
      link,
      why: expect.stringContaining('this node is stopping'),
      cause: 'stopping',
      byPeer: expect.any(Boolean),
    },
  ])
})

test('[MS13] links come back after a connection broke without a close message', async () => {
  const [a, b] = await connected()
  b.server.closeAllConnections()
  a.server.closeAllConnections()
  b.mesh.abort()
  const again = makeMesh('n2', b, { n1: a.port })
  await until(() => again.reachable.get(n1) === true, 'connected again')
})

test('[MS14] a newer link of the same peer replaces the older one', async () => {
  const mesh = await accepterAlone()
  const first = await unauthorizedPeer(mesh)
  await first.shakeHands()
  const second = await unauthorizedPeer(mesh)
  await second.shakeHands()
  const { code, reason } = await first.closed
  expect(code).toBe(closeCodes.replaced)
  expect(reason).toContain('is a second process running as n1?')
  expect(mesh.link(n1)).toMatchObject({ state: 'connected', links: 2 })
})

test('[MS23] nodes that meet later have a link like the others', async () => {
  const [at1, at2] = [await listen(), await listen()]
  const [a, b] = [makeMesh('n1', at1, {}), makeMesh('n2', at2, { n1: at1.port })]
  const address = { id: n2, host: '127.0.0.1', port: at2.port }
  a.mesh.meet([address])
  a.mesh.meet([address])
  await until(() => a.reachable.get(n2) === true && b.reachable.get(n1) === true, 'both connected')
  expect(a.mesh.links()).toHaveLength(1)
})

test('[MS23] a node that moved is found at its new address, also if it is not the last one heard', async () => {
  const [at1, at2, nobody] = [await listen(), await listen(), await listen()]
  const [a] = [makeMesh('n1', at1, { n2: nobody.port }), makeMesh('n2', at2, { n1: at1.port })]
  for (const port of [at2.port, nobody.port]) a.mesh.meet([{ id: n2, host: '127.0.0.1', port }])
  await until(() => a.reachable.get(n2) === true, 'connected')
})

test('[MS24] a node that has left is no longer dialled once it is away, and is met again when it returns', async () => {
  const [at1, at2] = [await listen(), await listen()]
  const a = makeMesh('n1', at1, { n2: at2.port }, { limits: { backoffMs: 1, maxBackoffMs: 1 } })
  let dials = 0
  at2.server.on('upgrade', (_, socket) => {
    dials++
    socket.destroy()
  })
  a.mesh.meet([{ id: n2, host: '127.0.0.1', port: at2.port, hasLeft: true }])
  await until(() => a.mesh.links().length === 0, 'n1 has given up')
  expect(dials).toBeLessThanOrEqual(60)
  at2.server.removeAllListeners('upgrade')
  makeMesh('n2', at2, { n1: at1.port })
  await until(() => a.reachable.get(n2) === true, 'n2 has knocked')
  expect(a.mesh.links()).toHaveLength(1)
})
