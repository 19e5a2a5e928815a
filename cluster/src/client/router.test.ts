/** Which node a client asks: the leader of the key's group if it is known and connected, otherwise its home node. */
import { once } from 'node:events'
import { createServer, type Server } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import { initialMap, locate, type ShardMap } from '@synod/actors'
import { decode, encode, nodeId } from '@synod/runtime/protocol'
import { afterEach, expect, test, vi } from 'vitest'
import { type WebSocket, WebSocketServer } from 'ws'
import { type Credentials, createCa, issueCertificate } from '../launcher/certificates.ts'
import { leaderReports } from '../node/socket/socket-codes.ts'
import { type Client, connect } from './index.ts'

const names = ['n1', 'n2', 'n3'] as const
type Name = (typeof names)[number] | 'n4'
const map: ShardMap = initialMap({
  nodes: names.map(nodeId),
  keyspaces: {
    kv: { shards: 3, replicas: 3 },
    presence: { shards: 1, replicas: 3, replication: 'registers' },
  },
  directoryReplicas: 3,
})
const groups = Object.keys(map.groups)

interface Received {
  readonly type: string
  readonly id?: unknown
  readonly claim?: { readonly over?: true }
  readonly operations: { key: string }[]
}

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
  /** A frozen node records its requests, and responds to none. */
  isFrozen = false
  /** Without the requests for routes. */
  readonly received: Received[] = []
  onReceive: ((request: Received) => void) | undefined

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

  /** Pushes one leader for all groups. */
  report(leader: Name, round: number): void {
    const leadership = { leader, ballot: `${round}.${leader}.0-a`, succession: 0 }
    const report = {
      type: 'leaders',
      node: this.name,
      groups: Object.fromEntries(groups.map(group => [group, leadership])),
    }
    for (const socket of this.#sockets) socket.send(encode([[leaderReports.number, report]]))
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
    for (const [number, request] of decode(data) as [number, Received][]) {
      if (request.type !== 'routes') this.received.push(request)
      this.onReceive?.(request)
      if (this.isFrozen) continue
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

/** n1 is the client's home node and leads. It freezes once the client knows that. */
async function withFrozenLeader(): Promise<[FakeNode, FakeNode, FakeNode]> {
  const [n1, n2, n3] = (await start('n2')) as [FakeNode, FakeNode, FakeNode]
  await putUntilAsked(n2)
  for (const node of nodes) node.report('n3', 1)
  await putUntilAsked(n3)
  for (const node of nodes) node.report('n1', 2)
  await putUntilAsked(n1)
  for (const node of nodes) node.received.length = 0
  n1.isFrozen = true
  return [n1, n2, n3]
}

const untilReceived = (node: FakeNode, count: number) =>
  vi.waitFor(() => expect(node.received).toHaveLength(count))

test('[CL23] open requests follow a reported leader under their IDs; follower reads and quorum writes stay', async () => {
  const [n1, n2, n3] = await withFrozenLeader()
  const staying = Promise.allSettled([
    client?.put('presence', 'a', 1),
    client?.get('kv', 'a', { maxAgeMs: 9 }),
  ])
  const moving = Promise.all([client?.put('kv', 'a', 1), client?.get('kv', 'a')])
  await untilReceived(n1, 4)
  n2.report('n3', 3)
  expect(await moving).toMatchObject([1, { value: 'n3' }])
  expect(n3.received.map(({ type, id }) => [type, id])).toEqual([
    ['transact', n1.received[2]?.id],
    ['read', undefined],
  ])
  client?.close()
  expect(await staying).toMatchObject([{ status: 'rejected' }, { status: 'rejected' }])
})

test('[CL23] a resent commit stays in doubt, and its retry avoids the deposed leader', async () => {
  const [n1, n2, n3] = await withFrozenLeader()
  const put = client?.put('kv', 'a', 1)
  await untilReceived(n1, 1)
  n3.failure = 'invalid'
  n2.report('n3', 3)
  expect(await put).toBe(1)
  expect(nodes.map(({ received }) => received.length)).toEqual([1, 1, 1])
})

test('[CL24] after an election, a put outlasts the overload of all nodes', async () => {
  const [, n2, n3] = await withFrozenLeader()
  n2.report('n3', 3)
  await putUntilAsked(n3)
  for (const node of nodes) node.failure = 'overloaded'
  n3.received.length = 0
  n3.onReceive = () => {
    if (n3.received.length === 3) n3.failure = undefined
  }
  expect(await client?.put('kv', 'a', 1)).toBe(1)
})

test('[CL23] a claim that moves is released on the connection that it leaves', async () => {
  const [n1, n2] = await withFrozenLeader()
  n1.isFrozen = false
  let isClaiming = false
  n1.onReceive = ({ claim }) => {
    isClaiming ||= claim !== undefined
    n1.isFrozen = isClaiming
  }
  // A key that changes without pause is claimed (CL13).
  const changes = (async () => {
    while (!isClaiming) await client?.transaction(async tx => tx.put('kv', 'a', `${await tx.get('kv', 'a')}`))
  })()
  await vi.waitFor(() => expect(isClaiming).toBe(true))
  n2.report('n2', 3)
  await changes
  await vi.waitFor(() => expect(n1.received.at(-1)?.claim?.over).toBe(true))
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

test('[CL16] a client with an https URL dials an advertised plaintext address over TLS', async () => {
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
