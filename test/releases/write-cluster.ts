/** Lets a released cluster with the shop work, kills it in the middle, and returns what its clients knew. */

import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { globSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { connect } from '../../cluster/src/client/index.ts'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { ownerToken } from '../as-owner.fixture.ts'
import { RealCluster, until } from '../processes/cluster.fixture.ts'
import { Shop } from '../processes/shop.fixture.ts'
import { outputOf } from './commands.ts'
import { type Asked, ask, type ConfirmedByCluster, type Count, type Exchange, routesOf } from './confirmed.ts'
import { addKeyspaceAndMoveShard } from './reconfigure.ts'
import { cliIn } from './released.ts'
import { assertMarkers, checkpointed, logOnly, removeRecordings } from './stored-files.ts'
import { topologyOf } from './topology.ts'
import { addVersion3Features, advanceVrView, loggedKeyspaces, vrSettings } from './version3.ts'

const startStock = 100
const countingClients = 2
/** Between the writes of such a client, and `load` is as slow: what is recorded of each write fills the folder. */
const pause_ms = 100
const doubtful = ['paid', 'unanswered'] as const

export async function writeCluster(source: string, data: string): Promise<ConfirmedByCluster> {
  const program = cliIn(source)
  const cluster = new RealCluster(data, await freeBasePort(), program)
  const config = `${data}.yaml`
  // A node that votes for a quorum keyspace cannot be replaced.
  const keyspaces = { presence: { replication: 'registers', weights: { n2: 0 } }, ...vrSettings }
  writeFileSync(config, JSON.stringify({ data, deadlineMs: 60_000, keyspaces }))
  mkdirSync(data)
  writeFileSync(join(data, 'secret'), 'the secret of a test fixture\n', { mode: 0o600 })
  let users: ChildProcess | undefined
  try {
    await cluster.start('--config', config, '--faults')
    const shop = new Shop(cluster)
    const routes = await routesOf(cluster.url(0))
    const user = await shop.createUser(10_000)
    const retries = await writeOnce(cluster, shop, user)
    const reads = [
      ...(await writeValues(cluster, shop, user)),
      ...(await writeLargeRow(cluster, join(source, 'cluster/src/client/index.ts'))),
    ]
    const [paid, unanswered] = await Promise.all(doubtful.map(() => orderThree(shop, user)))
    assert.ok(paid !== undefined && unanswered !== undefined)

    const added = await addVersion3Features(cluster)
    reads.push(...added.reads, ...(await writeMarker(cluster, checkpointed)))
    retries.push(...added.retries)
    // The node that replaces n2 gets the next free name.
    const successor = 'n5'
    const moved = await addKeyspaceAndMoveShard(cluster)
    reads.push(...moved.reads)
    retries.push(...moved.retries)
    await outputOf(cluster.cli('replace', 'n2'))
    // The recordings of these steps alone would double the size of the archive.
    await cluster.stop()
    removeRecordings(join(data, 'n1'))
    await cluster.start('--config', config, '--faults')
    // Signals and faults go through the dashboard, which starts last.
    await cluster.allReady()
    const vrView = await advanceVrView(cluster.url(0), [successor, 'n3', 'n1'])
    const topology = await topologyOf(cluster)

    const load = ['load', 'shop', '--create', '--users', '4', '--rate', '5', '--seconds', '600']
    users = spawn(process.execPath, [program, ...load, '--data', data], { stdio: 'ignore' })
    const clients = Array.from({ length: countingClients }, (_, at) => new CountingClient(cluster, at))
    await allCount(clients)
    // Not a leader of orders or stock, whose transactions are to be left in doubt.
    await cluster.signal('n3', 'SIGKILL')
    await allCount(clients)
    await cluster.allReady()
    // Faults drop only messages between nodes, so the two groups of a checkout need different leaders.
    for (const [group, node] of Object.entries({ 'orders.0': 'n1', 'stock.0': successor }))
      await until(`${node} leads ${group}`, async () => (await cluster.cli('lead', group, node)).code === 0)

    await dropAll(cluster, 'finish')
    const checkout = ({ order }: { order: string }): Asked => ({
      method: 'POST',
      path: `/orders/checkout/${order}`,
      key: `checkout ${order}`,
    })
    const answered = await ask(cluster.url(0), checkout(paid))
    assert.equal(answered.status, 200)
    await dropAll(cluster, 'vote')
    // The cluster is killed before it can answer.
    const cutOff = Promise.allSettled([ask(cluster.url(0), checkout(unanswered))])
    const inDoubt = await transactionsInDoubt(cluster)
    reads.push(...(await freezeBeforeCheckpoint(cluster)))
    await cluster.killAll()
    const counts = await Promise.all(clients.map(client => client.end()))
    assert.equal((await cutOff)[0].status, 'rejected')
    // What one node recorded is enough. It is most of the folder.
    for (const node of ['n2', 'n3', 'n4', 'n5']) removeRecordings(join(data, node))
    for (const file of globSync(join(data, 'dashboard/traces.db*'))) rmSync(file)
    return {
      routes,
      topology,
      reads: [
        ...reads,
        { ...read(`/stock/find/${paid.item}`), answer: { stock: startStock - 3, price: 10 } },
        { ...read(`/payment/status/${user}/${paid.order}`), answer: { paid: true } },
      ],
      retries: [...retries, answered],
      readReplica: added.readReplica,
      vrView,
      counts,
      inDoubt,
      unanswered: { ...unanswered, stock: startStock },
    }
  } finally {
    users?.kill('SIGKILL')
    if (cluster.processes().length > 0) await cluster.killAll()
  }
}

/** Stores the marker with Paxos and with VR. Returns the reads that must find it. */
function writeMarker(cluster: RealCluster, marker: string): Promise<Exchange[]> {
  const writes = loggedKeyspaces.map(async keyspace => {
    const path = `/kv/${keyspace}/${marker}`
    const { status, answer } = await ask(cluster.url(0), { method: 'PUT', path, body: marker })
    assert.equal(status, 200)
    return { ...read(path), answer }
  })
  return Promise.all(writes)
}

/** Repeats a last write until the processes are frozen before its checkpoint. Returns the reads that must find it. */
async function freezeBeforeCheckpoint(cluster: RealCluster): Promise<Exchange[]> {
  const processes = cluster.processes().filter(({ command }) => command.includes('node.yaml'))
  assert.notEqual(processes.length, 0)
  const reads: Exchange[] = []
  let attempt = 0
  await until('the last write is only in the log', async () => {
    const marker = `${attempt++}-${logOnly}`
    for (const { pid } of processes) process.kill(pid, 'SIGCONT')
    reads.push(...(await writeMarker(cluster, marker)))
    for (const { pid } of processes) process.kill(pid, 'SIGSTOP')
    for (const keyspace of loggedKeyspaces) assertMarkers(cluster.data, `${keyspace}.*`, marker)
    return true
  })
  return reads
}

/** A rule that drops all messages of a type can be added twice, so an unknown outcome is retried. */
function dropAll(cluster: RealCluster, messageType: string): Promise<void> {
  return until(`${messageType} is dropped`, () =>
    cluster.fault({ kind: 'drop', messageType }).then(() => true),
  )
}

const read = (path: string) => ({ method: 'GET', path, status: 200 })

async function orderThree(shop: Shop, user: string): Promise<{ order: string; item: string }> {
  const item = await shop.createItem(10, startStock)
  return { order: await shop.createOrder(user, [item, 3]), item }
}

/** Every kind of write under an `Idempotency-Key`. Each is sent twice, so that its answer is known to be kept. */
async function writeOnce(cluster: RealCluster, shop: Shop, user: string): Promise<Exchange[]> {
  const { order } = await orderThree(shop, user)
  const amount = { keyspace: 'kv', key: 'ann', amount: -60, min: 0, initial: 100 }
  const asked: readonly Asked[] = [
    { method: 'POST', path: '/payment/create_user' },
    { method: 'POST', path: `/payment/add_funds/${user}/5` },
    { method: 'POST', path: '/stock/item/create/7' },
    { method: 'POST', path: `/orders/create/${user}` },
    { method: 'POST', path: `/orders/checkout/${order}` },
    { method: 'PUT', path: '/kv/kv/once', body: 'the first' },
    { method: 'POST', path: '/kv/kv/once/cas', body: { expect: 'the first', value: 'the second' } },
    { method: 'DELETE', path: '/kv/kv/once' },
    { method: 'POST', path: '/tx', body: { operations: [{ op: 'add', ...amount }] } },
    { method: 'POST', path: '/tx', body: { operations: [{ op: 'add', ...amount }] } },
  ]
  const exchanges: Exchange[] = []
  for (const [at, one] of asked.entries()) {
    const first = await ask(cluster.url(at), { ...one, key: `once ${at}` })
    assert.deepEqual(await ask(cluster.url(at + 1), { ...one, key: `once ${at}` }), first)
    exchanges.push(first)
  }
  // The last one found too little.
  assert.deepEqual([...new Set(exchanges.map(({ status }) => status))], [200, 409])
  return exchanges
}

async function writeValues(cluster: RealCluster, shop: Shop, user: string): Promise<Exchange[]> {
  const values: Readonly<Record<string, unknown>> = {
    number: -1.5,
    text: 'naïve ☃ 𝄞',
    'shelf/list': [1, 'two', { three: [null, true] }],
    'shelf/nested': { a: { b: { c: '' } } },
  }
  const keyspaces = ['kv', 'presence']
  const paths = keyspaces.flatMap(keyspace =>
    Object.entries(values).map(
      ([key, value]) => [`/kv/${keyspace}/${encodeURIComponent(key)}`, value] as const,
    ),
  )
  for (const isLast of [false, true]) {
    const writes = paths.map(([path, value]) =>
      ask(cluster.url(1), { method: 'PUT', path, body: isLast ? value : 'overwritten' }),
    )
    for (const { status } of await Promise.all(writes)) assert.equal(status, 200)
  }
  for (const keyspace of keyspaces) {
    const path = `/kv/${keyspace}/deleted`
    await ask(cluster.url(2), { method: 'PUT', path, body: 1 })
    assert.equal((await ask(cluster.url(2), { method: 'DELETE', path })).status, 200)
  }
  const open = await orderThree(shop, user)
  const bought = await orderThree(shop, user)
  await shop.must(shop.post(`/orders/checkout/${bought.order}`))
  const orders = [open, bought].flatMap(({ order, item }) => [`/orders/find/${order}`, `/stock/find/${item}`])
  const lists = keyspaces.map(keyspace => `/kv/${keyspace}?prefix=shelf/`)
  const deleted = keyspaces.map(keyspace => `/kv/${keyspace}/deleted`)
  const all = [...paths.map(([path]) => path), ...lists, ...deleted, ...orders]
  const tooMuch = { op: 'add', keyspace: 'kv', key: 'number', amount: 1, max: -2 }
  const refused: readonly Asked[] = [
    { method: 'POST', path: `/stock/subtract/${open.item}/${startStock + 1}` },
    { method: 'POST', path: `/payment/pay/nobody/1` },
    { method: 'POST', path: `/orders/addItem/${open.order}/nothing/1` },
    { method: 'GET', path: '/tx/unknown' },
    { method: 'PUT', path: '/kv/nowhere/a', body: 1 },
    { method: 'PUT', path: '/kv/stock/a', body: 1 },
    { method: 'PUT', path: '/kv/kv/a' },
    {
      method: 'POST',
      path: '/tx',
      body: { operations: [{ op: 'check', keyspace: 'kv', key: 'a', equals: 1 }] },
    },
    { method: 'POST', path: '/tx', body: { operations: [tooMuch] } },
    { method: 'POST', path: '/tx', body: { operations: [{ op: 'get' }] } },
  ]
  const asked = [...all.map(path => ({ method: 'GET', path })), ...refused]
  return Promise.all(asked.map(one => ask(cluster.url(0), one)))
}

/** A transaction of more than 2 MB, which only the client library can send. Its row is stored apart from the others. */
async function writeLargeRow(cluster: RealCluster, library: string): Promise<Exchange[]> {
  const client = (await import(library)) as { connect: typeof connect }
  const db = client.connect(cluster.urls, { token: ownerToken(...cluster.urls) })
  const keys = ['large/a', 'large/b', 'large/c']
  await db.run(keys.map(key => ({ op: 'put', keyspace: 'kv', key, value: key.repeat(130_000) })))
  db.close()
  const path = (key: string) => `/kv/kv/${encodeURIComponent(key)}`
  return Promise.all(keys.map(key => ask(cluster.url(0), { method: 'GET', path: path(key) })))
}

/** Writes 1, 2, 3, … to a key of its own, each number once, whichever node answers. */
class CountingClient {
  readonly path: string
  readonly #cluster: RealCluster
  readonly #ended: Promise<void>
  #isOver = false
  confirmed = 0
  #sent = 0

  constructor(cluster: RealCluster, at: number) {
    this.path = `/kv/kv/count-${at}`
    this.#cluster = cluster
    this.#ended = this.#count(at)
  }

  async #count(at: number): Promise<void> {
    for (let node = at; !this.#isOver; node++) {
      this.#sent = this.confirmed + 1
      const write = { method: 'PUT', path: this.path, key: `${this.path} ${this.#sent}`, body: this.#sent }
      // No answer: the next node is asked again. In the end there is none left.
      const status = await ask(this.#cluster.url(node), write).then(
        answer => answer.status,
        () => undefined,
      )
      if (status === 200) this.confirmed = this.#sent
      await sleep(pause_ms)
    }
  }

  async end(): Promise<Count> {
    this.#isOver = true
    await this.#ended
    return { path: this.path, confirmed: this.confirmed, sent: this.#sent }
  }
}

async function allCount(clients: readonly CountingClient[]): Promise<void> {
  const before = clients.map(({ confirmed }) => confirmed)
  await until('all clients count', () =>
    clients.every(({ confirmed }, at) => confirmed > (before[at] ?? 0) + 5),
  )
}

/** Those with an `Idempotency-Key`: the two that this program has left, not those of the load. */
async function transactionsInDoubt(cluster: RealCluster): Promise<readonly string[]> {
  let inDoubt: readonly string[] = []
  const seen = async () => {
    const { stdout } = await cluster.cli('txns', 'stock.0', '--json')
    const [group] = JSON.parse(stdout) as readonly { inDoubt: readonly { tx: string }[] }[]
    inDoubt = (group?.inDoubt ?? []).map(({ tx }) => tx).filter(tx => tx.startsWith('key.'))
    return inDoubt.length === doubtful.length
  }
  await until('two transactions are in doubt', seen)
  return inDoubt
}
