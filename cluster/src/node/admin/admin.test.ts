import { initialMap } from '@synod/actors'
import { type Answer, NodeFaults } from '@synod/runtime/host'
import { type Address, type NodeId, nodeId } from '@synod/runtime/protocol'
import { describe, expect, test, vi } from 'vitest'
import { Failure } from '../../process/failure.ts'
import { DashboardAddress } from '../gateway/dashboard-address.ts'
import { EventRing } from '../logging/event-ring.ts'
import { Surveyor } from '../shards/survey.ts'
import { type AdminNode, adminApp } from './admin.ts'
import { toJson } from './json.ts'

const n1 = nodeId('n1')
const map = initialMap({
  nodes: ['n1', 'n2', 'n3'].map(nodeId),
  keyspaces: { kv: { shards: 2, replicas: 1 } },
  directoryReplicas: 3,
})

interface Given {
  readonly answers?: Readonly<Record<string, unknown>>
  readonly faults?: boolean
}

/** A node whose actors answer by address and message type. A message without an answer is refused. */
function appWith({ answers = {}, faults = true }: Given = {}) {
  const asked: [Address, unknown][] = []
  const notes: string[] = []
  const plane = faults ? new NodeFaults(() => undefined) : undefined
  const node: AdminNode = {
    node: n1 as NodeId,
    ready: () => true,
    turn: () => 7,
    links: () => [],
    identity: { incarnation: '1-abc', amnesiac: false },
    faults: plane,
    note: (name, attributes) => notes.push(`${name} ${attributes.id}`),
    kernel: {
      actors: () => [],
      figures: () => new Map(),
      stats: () => ({
        turns: 1,
        commits: 1,
        events: 1,
        sent: 0,
        received: 0,
        pendingRequests: 0,
        timers: 0,
        actors: 0,
      }),
      deadLetters: () => ({ counts: {} as never, recent: [] }),
      state: () => undefined,
      inspect: id =>
        id === 'learner/kv.0'
          ? ({ summary: { id }, state: { applied: 3 }, timers: [], rows: { count: 0, first: [] } } as never)
          : undefined,
    },
    ask(to, message): Promise<Answer> {
      asked.push([to, message])
      const result = answers[`${to} ${(message as { type: string }).type}`]
      return Promise.resolve(
        result === undefined
          ? { outcome: 'refused', reason: 'unreachable' }
          : { outcome: 'answered', result },
      )
    },
  }
  const events = new EventRing()
  for (const name of ['a', 'b', 'c']) events.add(1, 'n1/x/y', name, {})
  const dashboard = new DashboardAddress(undefined, () => 0)
  const members = [{ id: 'n1', url: 'http://127.0.0.1:8001' }]
  const app = adminApp({
    functions: { report: () => ({ coveredMs: 0, functions: [] }) },
    mismatch: { set: () => undefined, clear: () => true },
    node,
    tokens: {} as never,
    cluster: 'test',
    members: () => members,
    ids: () => [nodeId('n1')],
    map: () => map,
    first: [],
    logLines: async () => [],
    isEverywhere: false,
    isApplication: false,
    room: () => undefined,
    surveyor: new Surveyor(node),
    anchors: 'kv',
    now: () => ({
      cluster: 'test',
      node: 'n1',
      ready: true,
      faultsAllowed: false,
      nodes: members,
      groups: [],
      links: {},
      second: {},
    }),
    events,
    next: () => undefined,
    clusterVersion: {
      status: () => ({ level: 8, since: '0.8.0' }),
      absentFounders: () => [],
      report: () => ({ release: '', knows: 8, stored: 8, written: 8, isNew: false }),
      incarnations: () => new Map(),
      storedMapEpochs: () => new Map(),
      confirm: () => {},
    },
    backups: { begin: () => Promise.reject(new Failure('no leader')) },
    stuck: () => ({ sagas: [], count: 0 }),
    sagas: () => undefined,
    log: () => undefined,
    residentBytes: () => 1,
    fullness: () => ({
      heap: { usedBytes: 1, limitBytes: 4, bufferBytes: 0 },
      disk: {
        freeBytes: 3,
        lowBytes: 2,
        untouchedBytes: 1,
        state: { usedBytes: 0, spareBytes: 0 },
      },
      refuses: 4,
      lacks: null,
      runsBacklog: true,
      refusal: null,
      activities: [],
    }),
    dashboard,
    recordings: { recorder: { isOn: true }, read: () => [new Uint8Array([1, 2]), new Uint8Array([3])] },
    monotonicMs: () => 1000,
    onDefect: error => {
      throw error
    },
  })
  const get = async (path: string, init?: RequestInit) => {
    const response = await app.request(`/admin${path}`, init)
    return { status: response.status, body: (await response.json()) as never }
  }
  return { app, get, asked, plane, notes, dashboard }
}

const post = (body: unknown): RequestInit => ({ method: 'POST', body: JSON.stringify(body) })

describe('looking', () => {
  test('[CL15] a dashboard that reads the recording says where it is', async () => {
    const { app, dashboard } = appWith()
    await app.request('/admin/recording?dashboard=http%3A%2F%2F10.0.0.1%3A8000')
    expect(dashboard.url).toBe('http://10.0.0.1:8000')
  })

  test('status names the node, its cluster and all members', async () => {
    const { status, body } = await appWith().get('/status')
    expect(status).toBe(200)
    expect(body).toMatchObject({
      cluster: 'test',
      node: 'n1',
      ready: true,
      turn: 7,
      nodes: [{ id: 'n1' }],
      faults: 0,
    })
  })

  test('an actor is inspected by type and name; an unknown one is 404', async () => {
    expect(await appWith().get('/inspect/learner/kv.0')).toMatchObject({ body: { state: { applied: 3 } } })
    const unknown = await appWith().get('/inspect/learner/kv.9')
    expect(unknown).toMatchObject({
      status: 404,
      body: { detail: 'no actor learner/kv.9 on node n1; see: synod actors' },
    })
  })

  test('groups are those with a member here; for one that does not answer, the reason is given', async () => {
    const answers = { 'n1/learner/kv.0 group.status': { group: 'kv.0', role: 'leader' } }
    const { body } = await appWith({ answers }).get('/groups')
    expect(body).toEqual([
      { group: 'kv.0', role: 'leader' },
      { group: 'directory', problem: 'unreachable' },
    ])
  })

  test('a group without a member here is 404, and the local ones are named', async () => {
    expect(await appWith().get('/audit/kv.1')).toMatchObject({
      status: 404,
      body: { detail: 'no member of group kv.1 on node n1; here: kv.0, directory' },
    })
  })

  test('the log can be read without values, which may be large', async () => {
    const commands = [{ type: 'execute', tx: 's:1', operations: [{ index: 0 }] }]
    const slots = [{ slot: 1, ballot: '1.n1', chosen: true, timeMs: 1, wallMs: 1, commands }]
    const { get } = appWith({ answers: { 'n1/learner/kv.0 group.log': { base: 0, chosen: 1, slots } } })
    expect(await get('/log/kv.0?from=1')).toMatchObject({ body: { slots: [{ commands }] } })
    const { body } = await get('/log/kv.0?from=1&values=false')
    expect(body).toMatchObject({ slots: [{ slot: 1, commands: [{ type: 'execute', tx: 's:1' }] }] })
    expect(JSON.stringify(body)).not.toContain('operations')
  })

  test('the log is the newest slots, or a range', async () => {
    const answers = {
      'n1/learner/kv.0 group.status': { chosen: 50 },
      'n1/learner/kv.0 group.log': { base: 0, chosen: 50, slots: [] },
    }
    const { get, asked } = appWith({ answers })
    await get('/log/kv.0?limit=10')
    await get('/log/kv.0?from=5&to=9')
    await get('/log/kv.0?from=1&to=999999')
    const ranges = asked
      .map(([, message]) => message)
      .filter(message => (message as { type: string }).type === 'group.log')
    expect(ranges).toEqual([
      { type: 'group.log', from: 41, to: 50 },
      { type: 'group.log', from: 5, to: 9 },
      { type: 'group.log', from: 1, to: 1000 },
    ])
  })

  test('events: the latest ones, or those after a given one', async () => {
    const names = async (path: string) =>
      ((await appWith().get(path)).body as { name: string }[]).map(event => event.name)
    expect(await names('/events?limit=2')).toEqual(['b', 'c'])
    expect(await names('/events?after=1')).toEqual(['b', 'c'])
    expect(await names('/events?after=nonsense&limit=1')).toEqual(['a'])
  })

  test('the shard map comes from the leader of the directory, found by its hint', async () => {
    const answers = {
      'n1/learner/directory getMap': { type: 'notLeader', group: 'directory', leader: 'n2' },
      'n3/learner/directory getMap': { type: 'notLeader', group: 'directory', leader: 'n2' },
      'n2/learner/directory getMap': { type: 'map', map: { ...map, epoch: 9 } },
    }
    expect(await appWith({ answers }).get('/map')).toMatchObject({ body: { source: 'directory', epoch: 9 } })
  })

  test('without a leader, the answer is the configured map, marked as such', async () => {
    expect(await appWith().get('/map')).toMatchObject({ body: { source: 'configuration', epoch: 1 } })
  })

  test('an unknown route is 404 with an explanation', async () => {
    expect(await appWith().get('/nothing')).toMatchObject({
      status: 404,
      body: { detail: 'there is no GET /admin/nothing' },
    })
  })
})

describe('a lead', () => {
  const move = (group: string, node: string) => post({ group, node })
  const status = {
    group: 'directory',
    node: 'n2',
    leader: 'n1',
    role: 'follower',
    ballot: '3.n1.1-a',
    applied: 100,
  }

  test('[PX29] moves by the present leader, and the answer comes when the new one leads', async () => {
    const answers: Record<string, unknown> = {
      'n1/learner/directory group.status': { chosen: 100 },
      'n2/learner/directory group.status': status,
    }
    const { get, asked } = appWith({ answers })
    const moving = get('/leads', move('directory', 'n2'))
    await vi.waitFor(() => {
      expect(asked).toContainEqual(['n1/learner/directory', { type: 'group.handOver', to: 'n2' }])
    })
    answers['n2/learner/directory group.status'] = { ...status, role: 'leader', ballot: '4.n2.1-a' }
    const led = { group: 'directory', node: 'n2', ballot: '4.n2.1-a' }
    expect(await moving).toEqual({ status: 200, body: led })
  })

  test.each([
    ['has not applied the log', { chosen: 165 }],
    ['cannot be compared with it', undefined],
  ])('[ND14] stays with the present leader while the new one %s', async (_, ofLeader) => {
    const answers = {
      'n1/learner/directory group.status': ofLeader,
      'n2/learner/directory group.status': status,
    }
    const { get, asked } = appWith({ answers })
    const handOver = ['n1/learner/directory', { type: 'group.handOver', to: 'n2' }]
    const moving = get('/leads', move('directory', 'n2'))
    await vi.waitFor(() => expect(asked.filter(([to]) => to.startsWith('n1/')).length).toBeGreaterThan(2))
    expect(asked).not.toContainEqual(handOver)
    answers['n1/learner/directory group.status'] = { chosen: 165 }
    answers['n2/learner/directory group.status'] = { ...status, applied: 101 }
    await vi.waitFor(() => expect(asked).toContainEqual(handOver))
    answers['n2/learner/directory group.status'] = { ...status, role: 'leader' }
    expect(await moving).toMatchObject({ status: 200 })
  })

  test.each([
    ['dir', 'n2', 400, 'there is no group dir; known groups: directory, kv.0, kv.1'],
    ['directory', 'n9', 400, 'n9 is not a member of directory; its members are n1, n2, n3'],
    ['directory', 'n3', 503, 'n3 is unreachable'],
  ])('does not move in %s to %s', async (group, node, code, detail) => {
    expect(await appWith().get('/leads', move(group, node))).toMatchObject({
      status: code,
      body: { detail },
    })
  })
})

describe('faults', () => {
  test('are rules of the fault plane, replaced by id, and end by themselves', async () => {
    const { get, plane, notes } = appWith()
    await get('/faults', post({ id: 'a', action: 'delay', delayMs: 5, to: 'n1', durationMs: 250 }))
    expect(plane?.rules()).toEqual([
      { id: 'a', action: 'delay', delayMs: 5, jitterMs: 0, to: 'n1', probability: 1, seed: 1, endsAt: 1250 },
    ])
    await get('/faults', post({ id: 'a', action: 'drop' }))
    expect(plane?.rules()).toMatchObject([{ id: 'a', action: 'drop' }])
    expect(await get('/faults/b', { method: 'DELETE' })).toMatchObject({ status: 404 })
    await get('/faults', { method: 'DELETE' })
    expect(plane?.rules()).toEqual([])
    expect(notes).toEqual(['fault a', 'fault a', 'fault over a'])
  })

  test('are also slow disks and crashes at a step', async () => {
    const { get, plane } = appWith()
    await get('/faults', post({ id: 'a', action: 'slow-disk', delayMs: 40, durationMs: 250 }))
    await get('/faults', post({ id: 'b', action: 'crash', messageType: 'vote' }))
    expect((await get('/faults')).body).toEqual([
      { id: 'a', action: 'slow-disk', delayMs: 40, jitterMs: 0, seed: 1, endsAt: 1250 },
      { id: 'b', action: 'crash', messageType: 'vote', count: 1, when: 'before' },
    ])
    expect(plane?.disk.extraMs(1249)).toBe(40)
    await get('/faults/a', { method: 'DELETE' })
    await get('/faults', { method: 'DELETE' })
    expect(plane?.rules()).toEqual([])
  })

  test.each([
    ['no JSON', undefined],
    ['no such action', { id: 'a', action: 'explode' }],
    ['a probability above 1', { id: 'a', action: 'drop', probability: 2 }],
    ['an unknown member', { id: 'a', action: 'drop', nodes: [] }],
    ['a disk delay above the limit', { id: 'a', action: 'slow-disk', delayMs: 60_001 }],
    ['a crash at an answer, which no actor handles', { id: 'a', action: 'crash', messageType: 'reply' }],
    ['a cut of one type, which the plane refuses', { id: 'a', action: 'cut', messageType: 'accept' }],
  ])('%s is 400 and changes nothing', async (_what, body) => {
    const { get, plane } = appWith()
    expect((await get('/faults', post(body))).status).toBe(400)
    expect(plane?.rules()).toEqual([])
  })

  test.each([
    [
      'acept',
      'there is no message type "acept"; did you mean "accept"? message types between nodes: accept, ',
    ],
    ['nonsense', 'there is no message type "nonsense"; message types between nodes: accept, '],
    [
      'propose',
      '"propose" stays within a node, where faults do not apply; message types between nodes: accept, ',
    ],
  ])('for messages of type %s are refused, with a list of the valid types', async (type, why) => {
    const { get, plane } = appWith()
    const { status, body } = await get('/faults', post({ id: 'a', action: 'drop', messageType: type }))
    expect({ status, detail: (body as { detail: string }).detail }).toEqual({
      status: 400,
      detail: expect.stringContaining(why),
    })
    expect(plane?.rules()).toEqual([])
    for (const messageType of ['accept', 'reply', 'replica.snapshotChunk']) {
      expect(await get('/faults', post({ id: 'a', action: 'drop', messageType }))).toMatchObject({
        status: 200,
      })
    }
  })

  test('do not exist on a node that was started without them', async () => {
    const { get } = appWith({ faults: false })
    for (const method of ['GET', 'POST', 'DELETE']) {
      expect(await get('/faults', { method })).toMatchObject({
        status: 404,
        body: { detail: 'fault injection is disabled: start the node with --faults to enable it' },
      })
    }
  })
})

test('any value in an actor can be shown: bytes, maps, sets, large and infinite numbers', () => {
  const value = {
    bytes: new Uint8Array([1, 255]),
    buffer: Buffer.from('a'),
    map: new Map([['k', 1n]]),
    set: new Set([2]),
    end: Number.POSITIVE_INFINITY,
  }
  expect(JSON.parse(toJson(value))).toEqual({
    bytes: '2 bytes: 01ff',
    buffer: '1 bytes: 61',
    map: { k: '1' },
    set: [2],
    end: 'Infinity',
  })
})
