/** A client against scripted members. */
import { nodeId } from '@synod/runtime/protocol'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { environment as system } from '../../application/releasable-timers.ts'
import type { ClientRequest, MemberInfo, MemberResponse } from '../../data/groups/remote/client-protocol.ts'
import { serverAddress } from '../../data/groups/remote/server.ts'
import { WorkOffers, workLimits } from '../../data/groups/work-offers.ts'
import { idempotencyLimits } from '../../data/idempotency/model/records.ts'
import { Store } from '../../data/store/store.ts'
import { ClientService, maxPendingQueries } from '../join/client-service.ts'
import { MemberPool } from './member-pool.ts'
import { clientPorts } from './remote-node.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

const environment = { ...system, nowMs: () => Date.now(), random: () => 0 }
const info: MemberInfo = {
  type: 'member',
  node: nodeId('n1'),
  clusterId: 'one',
  level: 8,
  groups: [],
  idempotency: idempotencyLimits(),
  canWrite: true,
  isIsolated: false,
}
const lost = { type: 'noAnswer', sent: true }
const committed = { type: 'transacted', outcome: { status: 'committed', results: [] } }
const failed = (status: string) => ({ type: 'failed', status, detail: status })

type Respond = (request: ClientRequest, connection: number, timeoutMs: number) => object

function poolOf(urls: string[], respond: Respond, log = vi.fn()) {
  let count = 0
  const dial = () => {
    const connection = count++
    return {
      isClosed: false,
      request: async (request: ClientRequest, ms: number) =>
        respond(request, connection, ms) as MemberResponse,
      close() {
        this.isClosed = true
      },
    }
  }
  return new MemberPool({ urls, environment, dial, log })
}

/** Returns how a commit ends. */
async function commit(urls: string[], respond: Respond, stallsMs = 10_000) {
  const pool = poolOf(urls, respond)
  const run = async () => {
    const { sessionNodes } = clientPorts(pool, await pool.ready(1_000), environment)
    const caller = { dueAt: Date.now() + 10_000 }
    await new Store(sessionNodes, environment).commitAlone(
      [{ op: 'delete', keyspace: 'app', key: 'a' }],
      caller,
      false,
      Date.now() + stallsMs,
    )
    return 'committed'
  }
  const end = run().catch(String)
  await vi.advanceTimersByTimeAsync(12_000)
  pool.close()
  return end
}

test.each([
  ['committed', lost, committed],
  ['Unavailable', { ...lost, sent: false }, failed('overloaded')],
  ['Refused', failed('unavailable'), failed('insufficientStorage')],
  ['IndefiniteError', lost, failed('unavailable')],
  ['IndefiniteError', lost, failed('insufficientStorage')],
  ['IndefiniteError', failed('unknown'), failed('invalid')],
])('[CN3] %s after %j and then %j', async (expected, first, later) => {
  const ids: unknown[] = []
  const end = await commit(['a', 'b'], request => {
    if (request.type !== 'transact') return info
    return ids.push(JSON.stringify(request.id)) === 1 ? first : later
  })
  expect(end).toMatch(expected)
  expect(new Set(ids).size).toBe(1)
})

test('[CN3] a revocation does not make a lost commit definite', async () => {
  let isRevoked = false
  const end = await commit(['a'], ({ type }) => {
    if (type === 'app.hello') return isRevoked ? { type: 'denied', detail: 'revoked' } : info
    isRevoked = true
    return lost
  })
  expect(end).toMatch('IndefiniteError')
})

test.each([[['a', 'b']], [['balancer']]])('[CN2] a commit leaves a partitioned member (%j)', async urls => {
  const end = await commit(urls, ({ type }, connection, timeoutMs) => {
    if (type === 'app.hello') return info
    return connection > 0 ? committed : environment.sleep(timeoutMs).then(() => failed('unknown'))
  })
  expect(end).toBe('committed')
})

test('[CN2] [TB11] a shared commit that is in doubt at its early timeout moves to another member', async () => {
  const respond: Respond = ({ type }, connection, timeoutMs) => {
    if (type === 'app.hello') return info
    return connection > 0 ? committed : environment.sleep(timeoutMs).then(() => lost)
  }
  expect(await commit(['a', 'b'], respond, 2_000)).toBe('committed')
})

test('[CL18] a member stops at an expired outcome, and retries after overload', async () => {
  const outcome = (status: string) => ({
    outcome: 'answered',
    result: { type: 'transacted', outcome: { status, detail: status } },
  })
  const ask = vi
    .fn()
    .mockResolvedValueOnce(outcome('overloaded'))
    .mockResolvedValueOnce({ outcome: 'timeout' })
    .mockResolvedValue(outcome('expired'))
  const end = new Store([{ ask } as never], environment)
    .commitAlone([], { dueAt: Date.now() + 10_000 }, false)
    .catch(String)
  await vi.advanceTimersByTimeAsync(12_000)
  expect([await end, ask.mock.calls.length]).toEqual(['IndefiniteError: expired', 3])
})

/** Two members, of which the first is preferred. `fault` replaces its responses after the first handshake. */
async function withFaultyMember(fault: (request: ClientRequest) => object | undefined) {
  const nodes = ['n1', 'n2'].map(nodeId)
  const groups = [{ name: 'app.0', shards: [], members: nodes, isLeader: false }]
  const received: ClientRequest[][] = [[], []]
  const pool = poolOf(['a', 'b'], (request, at, ms) => {
    const count = received[at]?.push(request)
    if (at === 0 && count !== 1) return fault(request) ?? environment.sleep(ms).then(() => lost)
    if (request.type === 'app.hello') return { ...info, groups, node: nodes[at] }
    return request.type === 'read' ? { type: 'read', status: 'ok', values: [] } : committed
  })
  const store = new Store(clientPorts(pool, await pool.ready(1_000), environment).sessionNodes, environment)
  return { pool, store, received }
}

test.each([
  ['frozen', undefined],
  ['partitioned', { ...info, isIsolated: true }],
])('[CN13] a commit leaves a %s member within a short deadline', async (_, handshake) => {
  const { store } = await withFaultyMember(({ type }) => (type === 'app.hello' ? handshake : undefined))
  const end = store.commitAlone([], { dueAt: Date.now() + 1_000 }, false).catch(String)
  await vi.advanceTimersByTimeAsync(2_000)
  expect(await end).toEqual([])
})

test.each(['page', 'entries'])(
  '[CN13] a request for %s leaves a frozen member within a second',
  async type => {
    const { pool } = await withFaultyMember(() => undefined)
    const [node] = clientPorts(pool, info, environment).sessionNodes
    const done = vi.fn()
    void node
      ?.ask(serverAddress(info.node), { type: 'app.question', group: 'app.0', question: { type } }, 60_000)
      .then(done)
    await vi.advanceTimersByTimeAsync(1_000)
    expect(done).toHaveBeenCalledWith({ outcome: 'timeout' })
  },
)

test('[CN13] a request stays with a slow member that responds to handshakes', async () => {
  const { store, received } = await withFaultyMember(({ type }) =>
    type === 'app.hello' ? info : environment.sleep(2_000).then(() => committed),
  )
  const end = store.commitAlone([], { dueAt: Date.now() + 10_000 }, false)
  await vi.advanceTimersByTimeAsync(3_000)
  expect(await end).toEqual([])
  expect(received.flat().filter(({ type }) => type === 'transact')).toHaveLength(1)
})

test('[CN30] a large commit is sent once while its connection makes progress', async () => {
  const { pool, store, received } = await withFaultyMember(request => {
    if (request.type !== 'transact') return undefined
    return request.deadlineMs < 16_000 ? lost : environment.sleep(16_000).then(() => committed)
  })
  Object.defineProperty(pool.forGroup('app.0')?.link, 'receivedBytes', { get: Date.now })
  const put = { op: 'put', keyspace: 'app', key: 'a', value: 'x'.repeat(1_000_000) } as const
  const end = store.commitAlone([put], { dueAt: Date.now() + 60_000 }, false)
  await vi.advanceTimersByTimeAsync(17_000)
  expect(await end).toEqual([])
  expect(received.flat().filter(({ type }) => type === 'transact')).toHaveLength(1)
})

test('[CN13] [CN14] a frozen member gets the release of an abandoned claim, and no queries until it resumes', async () => {
  const thaw = Promise.withResolvers<object>()
  const { pool, store, received } = await withFaultyMember(({ type }) =>
    type === 'app.hello' ? thaw.promise : undefined,
  )
  const end = store.committer({ dueAt: Date.now() + 10_000 }).claim([{ keyspace: 'app', key: 'a' }])
  await vi.advanceTimersByTimeAsync(3_000)
  await end
  expect(received[0]?.flatMap(one => (one.type === 'read' ? [one.claim?.over] : []))).toEqual([
    undefined,
    true,
  ])
  expect(pool.shouldSkip(info.node, 'app.0')).toBe(true)
  thaw.resolve({ ...pool.latest, node: info.node })
  await vi.advanceTimersByTimeAsync(1)
  expect(pool.shouldSkip(info.node, 'app.0')).toBe(false)
})

test('[CN4] a client waits for cluster version 8, and names the remedy at its deadline', async () => {
  expect(await commit(['a'], () => failed('invalid'))).toMatch(/Unavailable.*a: .*does not accept clients/)
  expect(await commit(['a'], () => ({ ...info, level: 7 }))).toMatch(
    /Unavailable.*version 7.*upgrade --confirm/,
  )
  const ready = poolOf(['a'], (_, connection) => ({ ...info, level: connection < 3 ? 7 : 8 })).ready(10_000)
  await vi.advanceTimersByTimeAsync(5_000)
  expect(await ready).toMatchObject({ level: 8 })
})

test('[CN37] a confirmation needs a new handshake, and does not hasten the retries', async () => {
  let [response, handshakes]: [object, number] = [info, 0]
  const pool = poolOf(['a'], () => {
    handshakes++
    return response
  })
  await pool.ready(1_000)
  expect([await pool.confirm(1_000), handshakes]).toEqual([true, 2])
  response = lost
  const during = pool.confirm(5_000).catch(String)
  await vi.advanceTimersByTimeAsync(5_000)
  expect(await during).toMatch(/Unavailable: cannot connect/)
  expect(handshakes).toBeLessThan(20)
  response = { ...info, clusterId: 'two' }
  expect(await pool.confirm(1_000)).toBe(false)
})

test('[CN4] a commit is never repeated on another cluster', async () => {
  const end = await commit(['a', 'b'], ({ type }, connection) => {
    if (type === 'app.hello') return connection === 0 ? info : { ...info, clusterId: 'two' }
    return connection === 0 ? lost : committed
  })
  expect(end).toMatch('IndefiniteError')
})

test.each([
  [{ id: 'first', generation: 4 }, 'committed'],
  [{ id: 'first', generation: 2 }, 'committed'],
  [{ id: 'first', generation: 1 }, 'IndefiniteError'],
  [{ id: 'other', generation: 4 }, 'IndefiniteError'],
  [undefined, 'IndefiniteError'],
])('[CN34] a commit of generation 2 that meets the lineage %j ends as %s', async (lineage, expected) => {
  const own = { ...info, lineage: { id: 'first', generation: 2 } }
  const end = await commit(['a'], ({ type }, connection) => {
    if (type === 'app.hello') return connection === 0 ? own : { ...info, clusterId: 'two', lineage }
    return connection === 0 ? lost : committed
  })
  expect(end).toMatch(expected)
})

test('[CN6] [CN8] offers are bounded, back off, and are dropped when the clients have gone', async () => {
  const offers = new WorkOffers({ stored: () => ({ row: { state: {} } as never, version: 1 }) }, environment)
  const poll = async () => {
    const polled = offers.poll({ type: 'work', types: ['t'], limit: 1_000 })
    await vi.runAllTimersAsync()
    return (await polled).items.length
  }
  await poll()
  const counts = []
  for (let round = 0; round < 6; round++) {
    offers.offer('t', 'a')
    counts.push(await poll())
  }
  expect(counts).toEqual([1, 0, 1, 0, 0, 1])
  for (let row = 0; row < 2 * workLimits.offers; row++) offers.offer('t', `${row}`)
  let total = 0
  for (let count = await poll(); count > 0; count = await poll()) total += count
  expect(total).toBe(workLimits.offers)
  vi.advanceTimersByTime(11_000)
  offers.expire()
  expect(offers.offer('t', 'a')).toBe(false)
})

test('[CN10] an idle client replaces its connection to an isolated member', async () => {
  const pool = poolOf(['balancer'], (_, connection) => ({ ...info, isIsolated: connection === 0 }))
  await vi.advanceTimersByTimeAsync(10_000)
  expect(pool.forNode(nodeId('n2'))?.info.isIsolated).toBe(false)
})

test('[CN2] a request replaces a broken connection before the next refresh', async () => {
  const pool = poolOf(['balancer'], () => info)
  await vi.advanceTimersByTimeAsync(200)
  pool.forGroup('app.0')?.link.close()
  expect(pool.forGroup('app.0')).toBeUndefined()
  await vi.advanceTimersByTimeAsync(100)
  expect(pool.forGroup('app.0')).toBeDefined()
})

test('[CN11] an outage, a rejected token and the recovery are logged once each', async () => {
  const log = vi.fn()
  let response: object = info
  const pool = poolOf(['a', 'b'], () => response, log)
  for (response of [info, failed('unavailable'), { type: 'denied', detail: 'expired' }, info])
    await vi.advanceTimersByTimeAsync(10_000)
  pool.close()
  expect(log.mock.calls.map(([level]) => level)).toEqual(['warn', 'error', 'info'])
  expect(log.mock.calls[1]?.[1]).toContain('expired')
})

test('[CN8] queries are bounded, and subscriptions leave capacity for calls and workers', async () => {
  const { promise, resolve } = Promise.withResolvers<{ outcome: 'timeout' }>()
  const service = new ClientService({ replicas: [{ members: ['n1'] }], ask: () => promise } as never)
  const send = async (question: object) => {
    const message = { type: 'app.question', group: 'app.0', question }
    return (await service.handle({ type: 'app.forward', to: 'n1', deadlineMs: 1, message }, undefined)).type
  }
  const flood = (question: object) => Array.from({ length: maxPendingQueries }, () => send(question))
  const polls = flood({ type: 'changes', waitMs: 1_000 })
  const others = [send({ type: 'work' }), ...flood({ type: 'time' })]
  resolve({ outcome: 'timeout' })
  expect(await Promise.all(others.slice(0, 2))).toEqual(['forwarded', 'forwarded'])
  const all = await Promise.all([...polls, ...others])
  expect(all.filter(type => type === 'forwarded')).toHaveLength(maxPendingQueries)
  expect(await send({ type: 'changes', waitMs: 1_000 })).toBe('forwarded')
})
