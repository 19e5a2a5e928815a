import { cpSync, existsSync, rmSync } from 'node:fs'
import { afterEach, describe, expect, test } from 'vitest'
import { until } from '../mesh/mesh.fixture.ts'
import { limitPages, openFile } from '../storage/sqlite/file.ts'
import { openSqlite, SqliteStorage } from '../storage/sqlite/sqlite.ts'
import { StorageError } from '../storage/storage.ts'
import { echoOf, TestCluster, type TestNode } from './node.fixture.ts'
import type { RunningNode } from './options.ts'

const clusters: TestCluster[] = []
afterEach(async () => {
  await Promise.all(clusters.splice(0).map(cluster => cluster.close()))
})

function clusterOf(size: number): TestCluster {
  const cluster = new TestCluster(size)
  clusters.push(cluster)
  return cluster
}

async function three() {
  const cluster = clusterOf(3)
  const [a, b, c] = await cluster.startAll()
  const [n1, n2, n3] = cluster.nodes
  if (!a || !b || !c || !n1 || !n2 || !n3) throw new Error('three nodes')
  await until(() => [a, b, c].every(node => node.links().every(link => link.reachable)), 'all connected')
  return { cluster, a, b, c, n1, n2, n3 }
}

/** Asks again while the link is down: a busy machine may give it up for a moment. */
async function ask(from: RunningNode, of: TestNode, message: unknown): Promise<unknown> {
  for (;;) {
    const answer = await from.ask(echoOf(of.node), message, 60_000)
    if (answer.outcome === 'answered') return answer.result
    if (answer.outcome !== 'refused' || answer.reason !== 'unreachable')
      throw new Error(JSON.stringify(answer))
    const link = () => from.links().find(({ peer }) => peer === of.node)
    await until(() => link()?.reachable === true, `${of.node} reachable`)
  }
}

/** Returns once the others have written down how far `node` had come: each request tells it. */
async function heardBy(others: readonly TestNode[], node: RunningNode): Promise<void> {
  for (const other of others) await ask(node, other, { type: 'note', text: 'heard of it' })
}

async function noted(node: RunningNode, of: TestNode, count: number): Promise<string[]> {
  let texts: string[] = []
  await until(() => node.ready(), 'ready')
  for (;;) {
    texts = (await ask(node, of, { type: 'noted' })) as string[]
    if (texts.length >= count) return texts
    await new Promise(resolve => setImmediate(resolve))
  }
}

describe('three nodes', () => {
  test("answer each other's requests and pass messages on", async () => {
    const { a, b, n2, n3 } = await three()
    expect(await ask(a, n2, { type: 'echo', text: 'over the wire' })).toBe('over the wire')
    let texts: string[] = []
    // On a busy machine, the link may be down for a moment, and a message is lost then.
    while (texts.length === 0) {
      await ask(a, n2, { type: 'pass', to: echoOf(n3.node), text: 'by n2' })
      texts = (await ask(b, n3, { type: 'noted' })) as string[]
    }
    expect(new Set(texts)).toEqual(new Set(['by n2']))
  })

  test('tell their actors which peers are reachable', async () => {
    const { a, b, c, n1 } = await three()
    const peers = async () => ((await ask(a, n1, { type: 'who' })) as { peers: object }).peers
    await expect.poll(peers).toEqual({ n2: true, n3: true })
    await Promise.all([b.stop(), c.stop()])
    await until(() => a.links().every(link => !link.reachable), 'both lost')
    expect(await peers()).toEqual({ n2: false, n3: false })
  })

  test('refuse a request to a missing peer at once, as a definite refusal', async () => {
    const { a, b, n2 } = await three()
    await b.stop()
    await until(() => a.links().some(link => !link.reachable), 'n2 lost')
    expect(await a.ask(echoOf(n2.node), { type: 'echo', text: '' }, 60_000)).toEqual({
      outcome: 'refused',
      reason: 'unreachable',
    })
  })

  test('count an unsent message as a dead letter', async () => {
    const { a, b, n2 } = await three()
    await b.stop()
    await until(() => a.links().some(link => !link.reachable), 'n2 lost')
    a.tell(echoOf(n2.node), { type: 'note', text: 'lost' })
    await until(() => a.kernel?.deadLetters().counts.unreachable === 1, 'counted')
  })

  test('obey fault rules on arriving messages, by type', async () => {
    const { a, b, n2 } = await three()
    const always = { probability: 1, delayMs: 0, jitterMs: 0, seed: 1 }
    b.faults?.add({ id: 'lose', messageType: 'note', action: 'drop', ...always })
    a.tell(echoOf(n2.node), { type: 'note', text: 'taken' })
    await until(() => b.kernel?.deadLetters().counts.fault === 1, 'taken')
    b.faults?.clear()
    b.faults?.add({ id: 'twice', messageType: 'note', action: 'duplicate', ...always, delayMs: 1 })
    a.tell(echoOf(n2.node), { type: 'note', text: 'twice' })
    expect(await noted(b, n2, 2)).toEqual(['twice', 'twice'])
  })
})

describe('a node', () => {
  test('may have faults from its start on', async () => {
    const cluster = clusterOf(2)
    await cluster.listen()
    const [n1, n2] = cluster.nodes
    if (!n1 || !n2) throw new Error('two nodes')
    const always = { probability: 1, delayMs: 0, jitterMs: 0, seed: 1 }
    const lose = { id: 'lose', messageType: 'note', action: 'drop', ...always } as const
    const [a, b] = [await cluster.start(n1), await cluster.start(n2, { faults: [lose] })]
    await Promise.all([a.whenReady, b.whenReady])
    a.tell(echoOf(n2.node), { type: 'note', text: 'taken' })
    await until(() => b.kernel?.deadLetters().counts.fault === 1, 'taken')
  })

  test('[AM2] alone is ready at once and continues where it was', async () => {
    const cluster = clusterOf(1)
    const [node] = await cluster.startAll()
    const [n1] = cluster.nodes
    if (!node || !n1) throw new Error('one node')
    await ask(node, n1, { type: 'note', text: 'kept' })
    const before = node.identity
    await node.stop()
    const again = await cluster.start(n1)
    expect(await noted(again, n1, 1)).toEqual(['kept'])
    expect(again.identity).toEqual(before)
  })

  test('[AM1] starts no actor before a majority has answered', async () => {
    const { cluster, a, b, c, n1, n2 } = await three()
    await Promise.all([a, b, c].map(node => node.stop()))
    const first = await cluster.start(n1)
    expect(first.ready()).toBe(false)
    expect(first.waitsFor()).toMatchObject({ to: 'answers', missing: 1 })
    expect(await first.ask(echoOf(n1.node), { type: 'who' }, 60_000)).toEqual({
      outcome: 'refused',
      reason: 'unreachable',
    })
    const second = await cluster.start(n2)
    await Promise.all([first.whenReady, second.whenReady])
    expect(first.identity).toMatchObject({ node: 'n1', amnesiac: false })
    expect(first.waitsFor()).toBeUndefined()
  })

  test('[AM20] begins a new cluster when all its members are there', async () => {
    const cluster = clusterOf(3)
    await cluster.listen()
    const [n1, n2, n3] = cluster.nodes
    if (!n1 || !n2 || !n3) throw new Error('three nodes')
    const [first, second] = [await cluster.start(n1), await cluster.start(n2)]
    const waits = { to: 'begin', missing: 1, absent: ['n3'] }
    await until(() => [first, second].every(node => node.waitsFor()?.to === 'begin'), 'both wait for n3')
    expect([first.waitsFor(), second.waitsFor()]).toMatchObject([waits, waits])
    expect([first.identity, second.identity]).toEqual([undefined, undefined])
    const third = await cluster.start(n3)
    await Promise.all([first, second, third].map(node => node.whenReady))
    expect([first, second, third].map(node => node.identity?.amnesiac)).toEqual([false, false, false])
  })

  test('[AM20] begins a new cluster with a majority if it is told to, and the third member joins it later', async () => {
    const cluster = clusterOf(3)
    await cluster.listen()
    const [n1, n2, n3] = cluster.nodes
    if (!n1 || !n2 || !n3) throw new Error('three nodes')
    const first = await cluster.start(n1, { begin: true })
    const second = await cluster.start(n2)
    await Promise.all([first.whenReady, second.whenReady])
    const third = await cluster.start(n3)
    await third.whenReady
    expect([first, second, third].map(node => node.identity?.amnesiac)).toEqual([false, false, false])
  })

  test('[AM21] with an emptied folder changes nothing in it while too few others have their data, so it can be put back', async () => {
    const { cluster, a, b, c, n1, n2, n3 } = await three()
    await ask(a, n1, { type: 'note', text: 'kept' })
    await heardBy([n2, n3], a)
    await heardBy([n1, n3], b)
    await heardBy([n1, n2], c)
    await Promise.all([a, b, c].map(node => node.stop()))
    const copies = [n1, n2].map(node => cluster.copyFolder(node))
    for (const node of [n1, n2]) rmSync(node.folder, { recursive: true })
    const again = await Promise.all([n1, n2, n3].map(node => cluster.start(node)))
    await until(() => again.slice(0, 2).every(node => node.waitsFor()?.forgetful.length === 1), 'both wait')
    expect(again.map(node => node.waitsFor())).toMatchObject([
      { to: 'recover', missing: 1, forgetful: ['n2'] },
      { to: 'recover', missing: 1, forgetful: ['n1'] },
      undefined,
    ])
    // One of the two folders is enough.
    await again[0]?.stop()
    rmSync(n1.folder, { recursive: true })
    cpSync(copies[0] as string, n1.folder, { recursive: true })
    const returned = await cluster.start(n1)
    await Promise.all([returned.whenReady, again[1]?.whenReady])
    expect(returned.identity?.amnesiac).toBe(false)
    expect(again[1]?.identity?.amnesiac).toBe(true)
    expect(await noted(returned, n1, 1)).toContain('kept')
  })

  test('[AM4] with an emptied folder is recognised by its peers', async () => {
    const { cluster, b, n1, n2, n3 } = await three()
    await ask(b, n2, { type: 'note', text: 'forgotten' })
    const before = b.identity?.incarnation
    await heardBy([n1, n3], b)
    await b.stop()
    rmSync(n2.folder, { recursive: true })
    const again = await cluster.start(n2)
    await again.whenReady
    expect(before).toMatch(/^1-/)
    expect(again.identity).toMatchObject({ incarnation: expect.stringMatching(/^2-/), amnesiac: true })
    expect(await ask(again, n2, { type: 'who' })).toMatchObject({ amnesiac: true })
  })

  test('[AM4] with a rolled-back folder is recognised by its peers, even after they restarted', async () => {
    const { cluster, a, b, c, n1, n2, n3 } = await three()
    await ask(b, n2, { type: 'note', text: 'kept' })
    await b.stop()
    const copy = cluster.copyFolder(n2)
    const forward = await cluster.start(n2)
    await forward.whenReady
    await until(() => [a, c].every(node => node.links().every(link => link.reachable)), 'n2 back')
    await ask(forward, n2, { type: 'note', text: 'acknowledged, then lost' })
    await heardBy([n1, n3], forward)
    await Promise.all([a.stop(), c.stop(), forward.stop()])
    rmSync(n2.folder, { recursive: true })
    cpSync(copy, n2.folder, { recursive: true })
    const again = await Promise.all([n1, n2, n3].map(node => cluster.start(node)))
    await Promise.all(again.map(node => node.whenReady))
    expect(again[1]?.identity).toMatchObject({ incarnation: expect.stringMatching(/^2-/), amnesiac: true })
    expect(await noted(again[1] as RunningNode, n2, 1)).toEqual(['kept'])
    expect(n3.fatal).toEqual([])
  })

  test('[AM14] that was rolled back is recognised by peers that have since lost their own folders', async () => {
    const cluster = clusterOf(5)
    const running = await cluster.startAll()
    const [n1, n2, n3, n4, n5] = cluster.nodes
    const second = running[1]
    if (!n1 || !n2 || !n3 || !n4 || !n5 || !second) throw new Error('five nodes')
    const linked = (node: RunningNode) => node.links().filter(link => link.reachable).length
    await until(() => running.every(node => linked(node) === 4), 'all connected')
    await second.stop()
    const copy = cluster.copyFolder(n2)
    const forward = await cluster.start(n2)
    await forward.whenReady
    await until(() => linked(forward) === 4, 'n2 back')
    await ask(forward, n2, { type: 'note', text: 'acknowledged, then lost' })
    await heardBy([n1, n3, n4, n5], forward)
    await forward.stop()
    rmSync(n2.folder, { recursive: true })
    cpSync(copy, n2.folder, { recursive: true })
    for (const witness of [n3, n5, n1]) {
      await witness.running?.stop()
      rmSync(witness.folder, { recursive: true })
      const again = await cluster.start(witness)
      await again.whenReady
      expect(again.identity).toMatchObject({ amnesiac: true })
    }
    await n4.running?.stop()
    const returned = await cluster.start(n2)
    await returned.whenReady
    expect(returned.identity).toMatchObject({ incarnation: expect.stringMatching(/^2-/), amnesiac: true })
  })

  test('[AM10] [AM12] that settled too early takes a new incarnation and restarts in place when a witness returns', async () => {
    const { cluster, a, b, c, n1, n2, n3 } = await three()
    await b.stop()
    const copy = cluster.copyFolder(n2)
    await a.stop()
    const forward = await cluster.start(n2)
    await forward.whenReady
    const linked = (node: RunningNode) => node.links().filter(link => link.reachable).length
    await until(() => linked(forward) === 1 && linked(c) === 1, 'n2 and n3 are connected')
    await ask(forward, n2, { type: 'note', text: 'only n3 has seen this turn' })
    await ask(c, n2, { type: 'echo', text: 'and now it has' })
    await ask(c, n3, { type: 'note', text: 'and remembers' })
    await Promise.all([forward.stop(), c.stop()])
    rmSync(n2.folder, { recursive: true })
    cpSync(copy, n2.folder, { recursive: true })
    const [first, second] = await Promise.all([n1, n2].map(node => cluster.start(node)))
    if (!first || !second) throw new Error('two nodes')
    await Promise.all([first.whenReady, second.whenReady])
    expect(second.identity?.incarnation).toMatch(/^1-/)
    for (let index = 0; index < 10; index++)
      await ask(second, n2, { type: 'note', text: `it runs on ${index}` })
    const kernel = second.kernel
    await cluster.start(n3)
    await until(() => second.identity?.amnesiac === true, 'n2 learns that it has forgotten')
    expect(second.identity?.incarnation).toMatch(/^2-/)
    expect(second.kernel).not.toBe(kernel)
    const who = () => ask(second, n2, { type: 'who' })
    expect(await who()).toMatchObject({ amnesiac: true })
    // A busy machine may suspect n1 for a moment.
    await expect.poll(who).toMatchObject({ peers: { n1: true } })
    await until(() => first.links().every(link => link.reachable), 'n1 hears n2')
    expect(await ask(first, n2, { type: 'echo', text: 'heard under its new name' })).toBe(
      'heard under its new name',
    )
  })

  test('[AM11] writes nothing while it is idle', async () => {
    const { a, b, c } = await three()
    const turns = () => [a, b, c].map(node => node.turn())
    const heartbeats = async (bytes: number) => {
      const before = a.links()[0]?.receivedBytes ?? 0
      await until(() => (a.links()[0]?.receivedBytes ?? 0) > before + bytes, 'many heartbeats')
    }
    await heartbeats(1_500)
    const before = turns()
    expect(Math.max(...before)).toBeGreaterThan(0)
    await heartbeats(1_500)
    expect(turns()).toEqual(before)
  })

  test('ends, with its links, when its disk fails', async () => {
    const { cluster, a, b, n1, n2 } = await three()
    await b.stop()
    const disk: { storage?: SqliteStorage } = {}
    const openStorage = (folder: string) => {
      disk.storage = openSqlite(folder)
      return disk.storage
    }
    const full = await cluster.start(n2, { openStorage })
    await full.whenReady
    await until(() => a.links().every(link => link.reachable), 'n2 back')
    disk.storage?.limitBytes(4_096)
    const text = 'x'.repeat(1_000_000)
    const pending = full.ask(echoOf(n2.node), { type: 'note', text }, 60_000)
    await until(() => n2.fatal.length === 1, 'told')
    expect(n2.fatal[0]).toBeInstanceOf(StorageError)
    expect(await pending).toEqual({ outcome: 'timeout' })
    expect(full.ready()).toBe(false)
    await until(() => a.links().some(link => !link.reachable), 'peers notice')
    expect(await ask(a, n1, { type: 'echo', text: 'the others go on' })).toBe('the others go on')
  })

  test('[ST64] is suspended while its disk is full, and then commits the turn and resumes', async () => {
    const cluster = clusterOf(1)
    const [n1] = cluster.nodes
    if (!n1) throw new Error('one node')
    let limit = (_bytes: number): void => {}
    const openStorage = (folder: string) => {
      const database = openFile(folder, {})
      limit = bytes => limitPages(database, bytes)
      return new SqliteStorage(database.name, database)
    }
    await cluster.listen()
    const node = await cluster.start(n1, { openStorage })
    await node.whenReady
    limit(4_096)
    const note = { type: 'note', text: 'x'.repeat(1_000_000) }
    expect([await node.ask(echoOf(n1.node), note, 60_000), node.ready()]).toEqual([
      { outcome: 'timeout' },
      false,
    ])
    limit(1 << 30)
    await until(() => node.ready(), 'resumed')
    expect(await ask(node, n1, { type: 'echo', text: 'back' })).toBe('back')
    expect([n1.fatal, node.space().usedBytes > 1_000_000]).toEqual([[], true])
  })

  test('refuses a folder that belongs to another node or cluster', async () => {
    const cluster = clusterOf(1)
    const [node] = await cluster.startAll()
    const [n1] = cluster.nodes
    if (!node || !n1) throw new Error('one node')
    await node.stop()
    n1.running = undefined
    await expect(cluster.start(n1, { cluster: 'other' })).rejects.toThrow(
      'holds the data of node n1 of cluster test, not of n1 of other: choose another data folder',
    )
    expect((await cluster.start(n1)).identity?.cluster).toBe('test')
  })

  test('refuses invalid options, and creates no folder for them', async () => {
    const cluster = clusterOf(1)
    await cluster.listen()
    const [n1] = cluster.nodes
    if (!n1) throw new Error('one node')
    await expect(cluster.start(n1, { members: [] })).rejects.toThrow('n1 is not in the list of members')
    await expect(cluster.start(n1, { secret: '' })).rejects.toThrow('secret is empty')
    expect(existsSync(n1.folder)).toBe(false)
  })
})

test('an empty node reports a reason to wait that its host finds without any link', async () => {
  const cluster = clusterOf(3)
  await cluster.listen()
  let reason: string | undefined
  const node = await cluster.start(cluster.nodes[0] as TestNode, { initialize: () => reason })
  expect(node.waitsFor()).not.toHaveProperty('reason')
  reason = 'a peer is too old'
  await until(() => node.waitsFor()?.reason === reason, 'it reports the reason')
})
