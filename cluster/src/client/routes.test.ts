/** Which node a client asks: the leader of the key's group if it is known and connected, otherwise its home node. */
import { once } from 'node:events'
import { createServer, type Server } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import { initialMap, locate, type ShardMap } from '@synod/actors'
import { decode, encode, nodeId } from '@synod/runtime/protocol'
import { afterEach, expect, test } from 'vitest'
import { type WebSocket, WebSocketServer } from 'ws'
import { type Credentials, createCa, issueCertificate } from '../launcher/certificates.ts'
import { type Client, connect } from './index.ts'

const names = ['n1', 'n2', 'n3'] as const
type Name = (typeof names)[number] | 'n4'
const map: ShardMap = initialMap({
  nodes: names.map(nodeId),
  keyspaces: { kv: { shards: 3, replicas: 3 } },
  directoryReplicas: 3,
})
const groups = Object.keys(map.groups)

/** A node that names the leaders, and records the keys that it is asked for. */
class FakeNode {
  readonly name: Name
  readonly puts: string[] = []
  leaders: Record<string, string> = {}
  map: ShardMap = map
  #server: Server | undefined
  readonly #sockets = new Set<WebSocket>()
  port = 0
  /** The status with which it fails reads and commits. */
  failure: string | undefined

  constructor(name: Name) {
    this.name = name
  }

  async listen(tls?: Credentials): Promise<void> {
    const server = (tls ? createTlsServer(tls) : createServer()).listen(this.port, '127.0.0.1')
    this.#server = server
    new WebSocketServer({ server }).on('connection', socket => {
      this.#sockets.add(socket)
      socket.on('message', (data: Buffer) => this.#receive(socket, data))
    })
    await new Promise(resolve => server.once('listening', resolve))
    const at = server.address()
    this.port = typeof at === 'object' ? (at?.port ?? 0) : 0
  }

  /** Resolves when no client is connected. */
  async left(): Promise<void> {
    await Promise.all(
      [...this.#sockets].map(socket => socket.readyState === socket.CLOSED || once(socket, 'close')),
    )
  }

  async stop(): Promise<void> {
    for (const socket of this.#sockets) socket.terminate()
    await new Promise(resolve => this.#server?.close(resolve))
  }

  #receive(socket: WebSocket, data: Buffer): void {
    for (const [number, request] of decode(data) as [
      number,
      { type: string; operations: { key: string }[] },
    ][]) {
      if (request.type === 'routes') {
        socket.send(
          encode([[number, { type: 'routes', node: this.name, map: this.map, leaders: this.leaders }]]),
        )
      } else if (this.failure !== undefined) {
        socket.send(encode([[number, { type: 'failed', status: this.failure, detail: this.name }]]))
      } else if (request.type === 'read') {
        socket.send(
          encode([[number, { type: 'read', status: 'ok', values: [{ value: this.name, version: 1 }] }]]),
        )
      } else {
        this.puts.push(request.operations[0]?.key ?? '')
        const outcome = { status: 'committed', results: [{ version: 1 }] }
        socket.send(encode([[number, { type: 'transacted', id: {}, outcome }]]))
      }
    }
  }
}

let nodes: FakeNode[] = []
let client: Client | undefined
afterEach(async () => {
  client?.close()
  await Promise.all(nodes.map(node => node.stop()))
})

async function start(leader: Name): Promise<FakeNode[]> {
  nodes = names.map(name => new FakeNode(name))
  for (const node of nodes) {
    await node.listen()
    node.leaders = Object.fromEntries(groups.map(group => [group, leader]))
  }
  client = connect(
    nodes.map(({ port }) => `http://127.0.0.1:${port}`),
    { startAt: 0, deadlineMs: 60_000 },
  )
  return nodes
}

/** Puts one key after another until `node` is asked. */
async function putUntilAsked(node: FakeNode | undefined): Promise<void> {
  const before = node?.puts.length ?? 0
  const deadline = performance.now() + 60_000
  for (let at = 0; (node?.puts.length ?? 0) === before; at++) {
    expect(performance.now()).toBeLessThan(deadline)
    await client?.put('kv', `k${at}`, 1)
    await new Promise(resolve => setTimeout(resolve, 5))
  }
}

test('[EX14] the node that leads the key’s group is asked, once it is known and connected', async () => {
  const [n1, n2, n3] = await start('n2')
  await putUntilAsked(n2)
  const others = (n1?.puts.length ?? 0) + (n3?.puts.length ?? 0)
  for (let at = 0; at < 20; at++) await client?.put('kv', `more-${at}`, 1)
  expect((n1?.puts.length ?? 0) + (n3?.puts.length ?? 0)).toBe(others)
})

test('[EX14] the statement of the node that is asked about a group counts, not what others still believe', async () => {
  const [, n2, n3] = await start('n2')
  await putUntilAsked(n2)
  const moved = locate(map, 'kv', 'k')?.group ?? ''
  for (const node of [n2, n3]) if (node !== undefined) node.leaders = { ...node.leaders, [moved]: 'n3' }
  const before = n3?.puts.length ?? 0
  const deadline = performance.now() + 60_000
  while ((n3?.puts.length ?? 0) === before) {
    expect(performance.now()).toBeLessThan(deadline)
    await client?.put('kv', 'k', 1)
    await new Promise(resolve => setTimeout(resolve, 5))
  }
})

test('[EX14] a client does not wait for a lost leader, and returns to it when it is back', async () => {
  const [n1, n2] = await start('n2')
  await putUntilAsked(n2)
  await n2?.stop()
  await putUntilAsked(n1)
  await n2?.listen()
  await putUntilAsked(n2)
})

test('[EX14] a client leaves a leader that is cut off and still believes that it leads, once all others bypass it', async () => {
  const [n1, n2, n3] = await start('n2')
  await putUntilAsked(n2)
  for (const node of [n1, n3]) {
    if (node !== undefined) node.leaders = Object.fromEntries(groups.map(group => [group, 'n3']))
  }
  await putUntilAsked(n3)
})

test.each(['unavailable', 'overloaded', 'unknown'])(
  '[CL19] a call moves on from nodes that respond %s',
  async status => {
    await start('n1')
    for (const node of nodes.slice(0, 2)) node.failure = status
    expect(await client?.put('kv', 'a', 1)).toBe(1)
    expect(await client?.get('kv', 'a')).toMatchObject({ value: 'n3' })
    for (const node of nodes) node.failure = 'overloaded'
    await expect(client?.put('kv', 'a', 1)).rejects.toMatchObject({ name: 'Unavailable' })
  },
)

test('[CL16] a client learns where a new node is, and goes on when all that it knew have left', async () => {
  const [n1] = await start('n1')
  await putUntilAsked(n1)
  const n4 = new FakeNode('n4')
  nodes.push(n4)
  await n4.listen()
  const at = { host: '127.0.0.1', port: n4.port }
  const later = { ...map, epoch: map.epoch + 1, nodes: { [nodeId('n4')]: { at } } }
  for (const node of nodes) {
    node.map = later
    node.leaders = Object.fromEntries(groups.map(group => [group, 'n4']))
  }
  await putUntilAsked(n4)
  await Promise.all(nodes.filter(node => node !== n4).map(node => node.stop()))
  await putUntilAsked(n4)
})

test('[CL16] a client lets go of a node that has left, and goes on with the others', async () => {
  const [n1] = await start('n1')
  const n4 = new FakeNode('n4')
  nodes.push(n4)
  await n4.listen()
  const at = { host: '127.0.0.1', port: n4.port }
  const tell = (leader: Name, leaves: boolean) => {
    for (const node of nodes) {
      node.map = { ...map, epoch: node.map.epoch + 1, nodes: { [nodeId('n4')]: { at, leaves } } }
      node.leaders = Object.fromEntries(groups.map(group => [group, leader]))
    }
  }
  tell('n4', false)
  await putUntilAsked(n4)
  tell('n1', true)
  await putUntilAsked(n1)
  await n4.left()
})

test('[CL16] [LT6] a client with an https URL dials an advertised plaintext address over TLS', async () => {
  const ca = await createCa()
  const certificate = await issueCertificate(ca, ['127.0.0.1'])
  const [n1, n2, n4] = [new FakeNode('n1'), new FakeNode('n2'), new FakeNode('n4')]
  nodes = [n1, n2, n4]
  await Promise.all([n1.listen(certificate), n2.listen(), n4.listen(certificate)])
  for (const node of nodes) {
    node.map = { ...map, nodes: { [nodeId('n4')]: { at: { host: '127.0.0.1', port: n4.port } } } }
    node.leaders = Object.fromEntries(groups.map(group => [group, 'n4']))
  }
  client = connect([`https://127.0.0.1:${n1.port}`, `http://127.0.0.1:${n2.port}`], {
    ca: ca.cert,
    deadlineMs: 60_000,
  })
  await putUntilAsked(n4)
})

test('[CL4] a path is rejected as the ca option', () => {
  expect(() => connect(['https://127.0.0.1:1'], { ca: 'ca.crt' })).toThrow("readFileSync('ca.crt')")
})
