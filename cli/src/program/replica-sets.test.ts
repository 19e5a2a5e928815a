import { initialMap } from '@synod/actors'
import { nodeId } from '@synod/runtime/protocol'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { nodeNow } from '../overview/node-status.fixture.ts'
import { cluster, fakeNode } from './program.fixture.ts'

const votes = { n1: 1, n2: 1, n3: 1 }
const set = { set: 'presence.0', votes, read: 2, write: 2, replica: { keys: 4, deleted: 0, version: 9 } }
const map = initialMap({
  nodes: Object.keys(votes).map(nodeId),
  keyspaces: {
    kv: { shards: 1, replicas: 3 },
    presence: { shards: 3, replicas: 3, replication: 'registers' },
  },
})

let node: Awaited<ReturnType<typeof fakeNode>>
beforeAll(async () => {
  node = await fakeNode({
    'GET /admin/now': {
      ...nodeNow('n1', { now: { replicaSets: [set] } }),
      nodes: [{ id: 'n1', url: 'http://127.0.0.1:1' }],
    },
    'GET /admin/groups': [{ group: 'kv.0', node: 'n1', role: 'leader', chosen: 1, applied: 1 }],
    'GET /admin/links': [],
    'GET /admin/map': { source: 'directory', ...map },
  })
})
afterAll(() => node.close())

const members = 'n1(1) n2(1, unreachable) n3(1, unreachable)'

test('groups: the votes for keys without a log, and what they allow now', async () => {
  const { out } = await cluster('groups', '--url', node.url)
  expect(out.split('\n').map(line => line.split(/ {2,}/))).toContainEqual([
    ...['presence.0', 'nothing', '2 of 3', '2 of 3', '4', members],
  ])
  const { out: json } = await cluster('groups', '--json', '--url', node.url)
  expect(JSON.parse(json)).toMatchObject([{ id: 'n1', replicas: { 'presence.0': { votes: 1, keys: 4 } } }])
})

test('status: one line for each replica set', async () => {
  const { out } = await cluster('status', '--url', node.url)
  expect(out).toContain(`quorum   presence.0 accepts nothing: ${members}`)
})

test('shards: who votes, and how many votes are needed', async () => {
  const { out } = await cluster('shards', '--url', node.url)
  expect(out).toMatch(/presence .* registers +n1\(1\) n2\(1\) n3\(1\) votes: 2 to read, 2 to write/)
})
