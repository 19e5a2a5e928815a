import { type DirectoryMessage, initialMap, type ShardMap } from '@synod/actors'
import { type NodeId, nodeId } from '@synod/runtime/protocol'
import { Hono } from 'hono'
import { expect, test } from 'vitest'
import { gossipPoll } from '../gossip/messages.ts'
import { hasMembershipChanged, MapCache } from './map-cache.ts'
import { changeNode, type NodeOrder, type NodesPorts, orderNode, recordAddress } from './nodes.ts'

const member = (id: string) => ({ id, host: '10.0.0.1', port: 8_000 + Number(id.slice(1)) })
const members = ['n1', 'n2', 'n3'].map(member)
const first = members.map(({ id }) => nodeId(id))

/** A cluster that began with three nodes. Its directory answers at once, and groups stay where they are. */
class Cluster {
  map: ShardMap = initialMap({ nodes: first, keyspaces: { kv: { shards: 1, replicas: 3 } } })

  /** Node → the megabytes of state files on a disk with space for 600. Others do not answer. */
  disks: Readonly<Record<string, number>> = {}

  order(order: NodeOrder) {
    return orderNode(order, this.ports())
  }

  ports(): NodesPorts {
    const present = new MapCache(
      { node: 'n1', members },
      this.map,
      () => undefined,
      () => undefined,
    )
    return {
      node: {
        ask: async (to, message) => {
          if (message !== gossipPoll) return { outcome: 'answered', result: this.#answer(message as never) }
          const used = this.disks[to.slice(0, to.indexOf('/'))]
          if (used === undefined) return { outcome: 'refused', reason: 'unreachable' }
          const usedBytes = used * 2 ** 20
          const disk = {
            freeBytes: 600 * 2 ** 20 - usedBytes,
            lowBytes: 0,
            state: { usedBytes },
          }
          return { outcome: 'answered', result: { disk } }
        },
      },
      map: () => this.map,
      ids: () => present.ids(),
      first,
      isEverywhere: false,
      clusterVersion: {
        absentFounders: () => [],
        report: () => ({ isNew: false, identity: { id: 'ours', isNamed: true } }) as never,
        incarnations: () => new Map(),
        storedMapEpochs: () => new Map(),
      },
    }
  }

  joins(id: string) {
    const { id: node, ...at } = member(id)
    return this.order({ node, at })
  }

  #answer(message: DirectoryMessage): unknown {
    if (message.type !== 'change') return { type: 'map', map: this.map }
    const known = Object.entries({ ...this.map.nodes, ...message.nodes }).filter(([, node]) => node !== null)
    const nodes = Object.fromEntries(known) as Record<NodeId, object>
    this.map = { ...this.map, epoch: this.map.epoch + 1, nodes }
    return { type: 'changed', isDone: true }
  }
}

test('[ME8] nodes are replaced for years: those that have left do not count, and are forgotten in the end', async () => {
  const cluster = new Cluster()
  for (let month = 4; month < 124; month++) {
    await cluster.joins(`n${month}`)
    await cluster.order({ node: `n${month}`, leaves: true })
  }
  const nodes = Object.keys(cluster.map.nodes ?? {})
  expect(nodes).toHaveLength(33)
  expect(nodes.at(-1)).toBe('n123')
  // One that returns after a month is known, and stays aside. After years, it joins as new.
  await cluster.joins('n120')
  await cluster.joins('n5')
  expect(cluster.map.nodes).toMatchObject({ n120: { leaves: true }, n5: { at: { port: 8_005 } } })
  expect(cluster.map.nodes?.['n5' as NodeId]).not.toHaveProperty('leaves')
})

test('[ME8] a cluster has at most 16 nodes that take part', async () => {
  const cluster = new Cluster()
  for (let id = 4; id <= 16; id++) await cluster.joins(`n${id}`)
  const full = 'a cluster can have at most 16 nodes: drain one first'
  await expect(cluster.joins('n17')).rejects.toThrow(full)
  await cluster.order({ node: 'n16', leaves: true })
  await cluster.joins('n17')
  await expect(cluster.order({ node: 'n16', leaves: false })).rejects.toThrow(full)
})

test('an order for a node that nobody knows names those that take part', async () => {
  const cluster = new Cluster()
  await cluster.joins('n4')
  await cluster.order({ node: 'n4', leaves: true })
  await expect(cluster.order({ node: 'n9', leaves: true })).rejects.toThrow(
    'there is no node n9; known nodes: n1, n2, n3',
  )
  await expect(cluster.joins('n2')).rejects.toThrow(
    'the cluster was bootstrapped with a node n2: choose another name',
  )
})

test('[ME4] a node with an old map judges a drain by that of the directory', async () => {
  const cluster = new Cluster()
  const old = cluster.map
  const late = { ...cluster.ports(), map: () => old }
  await cluster.joins('n4')
  await cluster.joins('n5')
  expect(await orderNode({ node: 'n2', leaves: true }, late)).toEqual({ leaves: true })
  expect(await orderNode({ node: 'n5', leaves: true }, late)).toMatchObject({ leaves: true })
})

test('[ME4] a drain that would leave two nodes names the command that replaces one', async () => {
  await expect(new Cluster().order({ node: 'n2', leaves: true })).rejects.toThrow(
    /^2 nodes would be left, .*, or do both with: synod replace n2$/,
  )
})

test('[ME9] a node of another cluster is not taken in, although it has the secret', async () => {
  const cluster = new Cluster()
  const app = new Hono()
    .post('/', c => changeNode(c, { ...cluster.ports(), cluster: 'shop' }))
    .onError((error, c) => c.text(error.message))
  const { id: node, ...at } = member('n4')
  const answer = async (of: NodeOrder['of']) =>
    (await app.request('/', { method: 'POST', body: JSON.stringify({ node, at, of }) })).text()
  expect(await answer({ cluster: 'shpo' })).toMatch(/^n4 is set up for the cluster shpo, and this is shop/)
  expect(await answer({ cluster: 'shop', id: 'theirs' })).toMatch(/^n4 has the data of another cluster/)
  expect(cluster.map.nodes).toBeUndefined()
  for (const id of [{}, { id: 'ours' }]) await answer({ cluster: 'shop', ...id })
  expect(cluster.map.nodes).toEqual({ n4: { at } })
})

test.each([
  ['a living', { n2: 500 }],
  ['a dead', {}],
])('[ME10] %s node stays if the others lack the disk space for its groups', async (_, own) => {
  const cluster = new Cluster()
  await cluster.joins('n4')
  cluster.disks = { n1: 500, n3: 500, n4: 150, ...own }
  await expect(cluster.order({ node: 'n2', leaves: true })).rejects.toMatchObject({
    status: 507,
    message: expect.stringMatching(
      '^the groups of n2 need about 500 MB, and n4 lacks 50 MB of disk space for them: ',
    ),
  })
  expect(cluster.map.nodes).not.toHaveProperty('n2')
  await cluster.joins('n5')
  cluster.disks = { ...cluster.disks, n5: 150 }
  expect(await cluster.order({ node: 'n2', leaves: true })).toEqual({ leaves: true })
})

test('[ME13] the new address of a founding member does not start the plan', async () => {
  const cluster = new Cluster()
  const ports = cluster.ports()
  const moved = { ...member('n2'), port: 9 }
  expect(await recordAddress(moved, ports)).toBe(true)
  expect(cluster.map.nodes).toMatchObject({ n2: { at: { port: 9 }, isFounder: true } })
  expect(hasMembershipChanged(cluster.map)).toBe(false)
})

test('[ME16, ME18] a read replica joins, and its configuration does not undo a promotion', async () => {
  const cluster = new Cluster()
  const { id: node, ...at } = member('n4')
  const joins: NodeOrder = { node, at, readReplica: true }
  const reachable = new Map<NodeId, string>()
  const clusterVersion = {
    absentFounders: () => [],
    report: () => ({ isNew: false }) as never,
    incarnations: () => reachable,
    storedMapEpochs: () => new Map(),
  }
  const order = (request: NodeOrder, isApplication = false) =>
    orderNode(request, { ...cluster.ports(), clusterVersion, isApplication })
  await expect(order(joins, true)).rejects.toThrow('cannot have read replicas')
  await expect(order({ node: 'n1', readReplica: true })).rejects.toThrow('only a new node')
  expect(await order(joins)).toEqual({ at, readReplica: true })
  expect(hasMembershipChanged(cluster.map)).toBe(false)
  await expect(order({ node, promote: true })).rejects.toThrow('n4 is unreachable')
  reachable.set(nodeId(node), '1-a')
  for (const request of [{ node, promote: true }, { node, promote: true }, joins] as const)
    expect(await order(request)).toEqual({ at })
  expect(hasMembershipChanged(cluster.map)).toBe(true)
})
