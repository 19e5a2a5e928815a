/** Tests of where message rules are placed: pure, with nodes that are only names. */
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import type { FaultRequest } from '../../node/admin/faults.ts'
import type { NodeProcess, NodeState } from '../node-process.ts'
import { describeFault } from './describe-fault.ts'
import { type FaultOrderInput, faultSchema } from './fault-requests.ts'
import { Faults } from './faults.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

function cluster(states: Readonly<Record<string, NodeState>> = { n1: 'ready', n2: 'ready', n3: 'ready' }) {
  const nodes = Object.entries(states).map(
    ([id, state]) =>
      ({ spec: { id }, state, resume: () => false, status: () => ({}) }) as unknown as NodeProcess,
  )
  const planes = new Map<string, FaultRequest[]>(nodes.map(node => [node.spec.id, []]))
  /** Nodes that do not answer in time. */
  const busy = new Set<string>()
  const answer = ({ spec }: NodeProcess) => {
    if (busy.has(spec.id)) throw new Error(`${spec.id} does not answer`)
  }
  const faults = new Faults(nodes, ['orders.0', 'stock.0'], {
    async add(node, rule) {
      answer(node)
      const { spec } = node
      planes.set(spec.id, [...(planes.get(spec.id) ?? []), rule])
    },
    async remove(node, id) {
      answer(node)
      const { spec } = node
      planes.set(
        spec.id,
        (planes.get(spec.id) ?? []).filter(rule => rule.id !== id),
      )
    },
    async replace(node, rules) {
      answer(node)
      planes.set(node.spec.id, [...rules])
    },
  })
  const cause = (order: FaultOrderInput) => faults.cause(faultSchema.parse(order))
  /** `from>to` of each node's rules. */
  const cuts = () =>
    Object.fromEntries(
      [...planes].map(([id, rules]) => [
        id,
        rules
          .map(rule =>
            'from' in rule || 'to' in rule ? `${rule.from ?? '*'}>${rule.to ?? '*'}` : rule.action,
          )
          .sort(),
      ]),
    )
  return { faults, cause, cuts, nodes, planes, busy }
}

describe('a partition', () => {
  test('cuts both directions between the sides, and both ends know the cuts', async () => {
    const { cause, cuts } = cluster()
    await cause({ kind: 'partition', sides: [['n1', 'n2'], ['n3']] })
    expect(cuts()).toEqual({
      n1: ['n1>n3', 'n3>n1'],
      n2: ['n2>n3', 'n3>n2'],
      n3: ['n1>n3', 'n2>n3', 'n3>n1', 'n3>n2'],
    })
  })

  test('one-way: cuts only from the first side', async () => {
    const { cause, cuts } = cluster()
    await cause({ kind: 'partition', sides: [['n1'], ['n3']], oneWay: true })
    expect(cuts()).toEqual({ n1: ['n1>n3'], n2: [], n3: ['n1>n3'] })
  })

  test('heal ends only partitions; reset ends all faults', async () => {
    const { cause, cuts, faults } = cluster({ n1: 'ready', n2: 'ready' })
    await cause({ kind: 'partition', sides: [['n1'], ['n2']] })
    await cause({ kind: 'drop', to: 'n2' })
    await cause({ kind: 'heal' })
    expect(cuts()).toEqual({ n1: [], n2: ['*>n2'] })
    expect(faults.list().map(fault => fault.text)).toEqual(['drop messages *→n2'])
  })
})

test('a fault that a busy node has not ended can be ended again', async () => {
  const { cause, cuts, faults, busy } = cluster()
  await cause({ kind: 'partition', sides: [['n1'], ['n2']] })
  await cause({ kind: 'drop', to: 'n3' })
  busy.add('n2')
  await expect(faults.reset()).rejects.toThrow('n2 does not answer')
  expect(faults.list().map(({ id }) => id)).toEqual(['partition-1'])
  busy.clear()
  await faults.reset()
  expect([cuts(), faults.list()]).toEqual([{ n1: [], n2: [], n3: [] }, []])
})

test('a node that starts again has the faults that last, from the start on', async () => {
  const { cause, nodes } = cluster({ n1: 'ready', n2: 'killed' })
  await cause({ kind: 'partition', sides: [['n1'], ['n2']], oneWay: true })
  await cause({ kind: 'slow-disk', node: 'n1', delayMs: 40 })
  const first = () => nodes[1]?.firstFaults().map(({ id }) => id)
  expect(first()).toEqual(['partition-1/n1-n2'])
  await cause({ kind: 'heal' })
  expect(first()).toEqual([])
})

test('a node that cannot start because of a fault is told that it ended', async () => {
  const { cause, cuts, nodes } = cluster({ n1: 'ready', n2: 'ready' })
  await cause({ kind: 'partition', sides: [['n1'], ['n2']] })
  Object.assign(nodes[1] as NodeProcess, { state: 'starting' })
  await cause({ kind: 'heal' })
  await vi.waitFor(() => expect(cuts()).toEqual({ n1: [], n2: [] }))
})

test('a fault that ends while a node gets its rules again leaves none there', async () => {
  const { cause, cuts, faults, nodes, planes } = cluster({ n1: 'ready', n2: 'paused' })
  await cause({ kind: 'partition', sides: [['n1'], ['n2']] })
  const [, node] = nodes as [NodeProcess, NodeProcess]
  Object.assign(node, { state: 'ready' })
  const restored = faults.restore(node)
  while (planes.get('n2')?.length === 0) await Promise.resolve()
  await cause({ kind: 'heal' })
  await restored
  expect(cuts()).toEqual({ n1: [], n2: [] })
})

describe('a node that is too busy for its rules after a pause', () => {
  async function resumed() {
    const all = cluster({ n1: 'ready', n2: 'paused' })
    await all.cause({ kind: 'partition', sides: [['n1'], ['n2']] })
    const node = all.nodes[1] as NodeProcess
    Object.assign(node, { state: 'ready' })
    all.busy.add('n2')
    return { ...all, node, restored: all.faults.restore(node) }
  }

  test('is asked again until it has them', async () => {
    const { cuts, busy, restored } = await resumed()
    await vi.advanceTimersByTimeAsync(5_000)
    expect(cuts().n2).toEqual([])
    busy.clear()
    await vi.advanceTimersByTimeAsync(1_000)
    await restored
    expect(cuts().n2).toEqual(['n1>n2', 'n2>n1'])
  })

  test('is not asked for ever', async () => {
    const { restored } = await resumed()
    const refused = expect(restored).rejects.toThrow('n2 does not answer')
    await vi.advanceTimersByTimeAsync(60_000)
    await refused
    expect(vi.getTimerCount()).toBe(0)
  })

  test('is left alone if it goes down, or is asked by a later call', async () => {
    const { cuts, busy, faults, node, restored } = await resumed()
    const later = faults.restore(node)
    await vi.advanceTimersByTimeAsync(1_000)
    await restored
    Object.assign(node, { state: 'killed' })
    busy.clear()
    await vi.advanceTimersByTimeAsync(1_000)
    await later
    expect(cuts().n2).toEqual([])
  })
})

test('a node that dies while its fault is ended has no rules left', async () => {
  const { cause, faults, busy, nodes } = cluster()
  await cause({ kind: 'slow-disk', node: 'n2', delayMs: 40 })
  busy.add('n2')
  const ended = faults.reset()
  Object.assign(nodes[1] ?? {}, { state: 'stopped' })
  await ended
  expect(faults.list()).toEqual([])
})

test('a reset starts a node that its crash kills at the last moment, and without that rule', async () => {
  const { cause, faults, nodes } = cluster()
  await cause({ kind: 'crash', node: 'n2', messageType: 'vote' })
  const started: unknown[] = []
  const ended = faults.reset()
  Object.assign(nodes[1] ?? {}, { state: 'killed', start: () => started.push(nodes[1]?.firstFaults()) })
  await ended
  expect(started).toEqual([[]])
})

describe('a rule for one node', () => {
  test('lies at that node only, until the reset', async () => {
    const { cause, faults, planes } = cluster()
    await cause({ kind: 'slow-disk', node: 'n3', delayMs: 40, durationMs: 500 })
    await cause({ kind: 'crash', node: 'n1', messageType: 'vote', group: 'orders.0', restart: true })
    expect(Object.fromEntries(planes)).toEqual({
      n1: [
        { id: 'crash-2', action: 'crash', messageType: 'vote', group: 'orders.0', count: 1, when: 'before' },
      ],
      n2: [],
      n3: [{ id: 'slow-disk-1', action: 'slow-disk', delayMs: 40, jitterMs: 0, seed: 1, durationMs: 500 }],
    })
    expect(faults.list()).toHaveLength(2)
    await faults.reset()
    expect([...planes.values(), faults.list()]).toEqual([[], [], [], []])
  })

  test('a crash at a step of an unknown group is refused', async () => {
    const { cause, faults } = cluster()
    await expect(cause({ kind: 'crash', node: 'n1', messageType: 'vote', group: 'order.0' })).rejects.toThrow(
      'there is no group order.0; known groups: orders.0, stock.0',
    )
    expect(faults.list()).toEqual([])
  })

  test.each([
    [false, 'killed', false],
    [true, 'killed', true],
    [true, 'stopped', false],
  ])('[ND5] a crash at a step is over once it happened; restart: %s, %s', async (restart, state, starts) => {
    const { cause, faults, nodes } = cluster()
    const started: string[] = []
    await cause({ kind: 'crash', node: 'n1', messageType: 'vote', restart })
    await cause({ kind: 'slow-disk', node: 'n1', delayMs: 40 })
    const start = () => started.push('n1')
    faults.died({ ...nodes[0], state, crash: undefined, start } as unknown as NodeProcess)
    expect(faults.list()).toHaveLength(2)
    faults.died({ ...nodes[0], state, crash: 'crash-1', start } as unknown as NodeProcess)
    expect(faults.list().map(({ id }) => id)).toEqual(['slow-disk-2'])
    expect(started).toEqual(starts ? ['n1'] : [])
  })
})

test('one fault of several can be ended, by its name', async () => {
  const { cause, faults, nodes } = cluster({ n1: 'ready', n2: 'killed', n3: 'paused' })
  const mended: string[] = []
  Object.assign(nodes[1] ?? {}, { start: () => mended.push('n2') })
  Object.assign(nodes[2] ?? {}, { resume: () => mended.push('n3') })
  await cause({ kind: 'drop' })
  await cause({ kind: 'delay', delayMs: 5 })
  for (const fault of ['drop-1', 'kill-n2', 'pause-n3']) await cause({ kind: 'end', fault })
  expect(mended).toEqual(['n2', 'n3'])
  expect(faults.list().map(({ id }) => id)).toContain('delay-2')
  await expect(cause({ kind: 'end', fault: 'drop-1' })).rejects.toThrow(
    'there is no fault drop-1; active: kill-n2, pause-n3, delay-2',
  )
})

describe('a message rule', () => {
  test('is placed where the messages arrive, so that each message meets it once', async () => {
    const { cause, cuts } = cluster()
    await cause({ kind: 'delay', delayMs: 5, from: 'n1' })
    expect(cuts()).toEqual({ n1: ['n1>n1'], n2: ['n1>n2'], n3: ['n1>n3'] })
  })

  test('is remembered for a node that is down, which gets it when it is ready', async () => {
    const { cause, cuts, faults, nodes } = cluster({ n1: 'ready', n2: 'killed' })
    await cause({ kind: 'drop', from: 'n1', to: 'n2' })
    expect(cuts()).toEqual({ n1: [], n2: [] })
    for (const node of nodes) if (node.spec.id === 'n2') await faults.restore(node)
    expect(cuts()).toEqual({ n1: [], n2: ['n1>n2'] })
  })

  test('is remembered until its time is up', async () => {
    const { cause, faults } = cluster()
    await cause({ kind: 'drop', durationMs: 1_000 })
    vi.advanceTimersByTime(999)
    expect(faults.list()).toHaveLength(1)
    vi.advanceTimersByTime(1)
    expect(faults.list()).toEqual([])
  })

  test.each([
    [{ kind: 'drop', from: 'n9' } as const],
    [{ kind: 'drop', to: 'n9' } as const],
    [{ kind: 'partition', sides: [['n1'], ['n9']] } as const],
  ])('that names no node here is refused: %j', async order => {
    const { cause, faults } = cluster()
    await expect(cause(order as FaultOrderInput)).rejects.toThrow(
      'there is no node n9; known nodes: n1, n2, n3',
    )
    expect(faults.list()).toEqual([])
  })
})

test.each<[FaultOrderInput, string]>([
  [{ kind: 'kill', node: 'n1' }, 'kill n1'],
  [{ kind: 'partition', sides: [['n1', 'n2'], ['n3']], durationMs: 500 }, 'partition n1,n2|n3 for 0.5 s'],
  [{ kind: 'partition', sides: [['n1'], ['n3']], oneWay: true }, 'partition n1>n3'],
  [
    { kind: 'delay', delayMs: 5, jitterMs: 2, from: 'n1', messageType: 'accept', probability: 0.5 },
    'delay accept n1→* 5 to 7 ms p=0.5',
  ],
  [{ kind: 'slow-disk', node: 'n3', delayMs: 40, jitterMs: 10 }, 'slow-disk n3 40 to 50 ms'],
  [{ kind: 'crash', node: 'n1', messageType: 'vote' }, 'crash n1 before vote'],
  [
    { kind: 'crash', node: 'n1', messageType: 'vote', when: 'committed', count: 3, group: 'orders.0' },
    'crash n1 after committing vote number 3 of orders.0',
  ],
])('%j reads %s', (order, text) => {
  expect(describeFault(faultSchema.parse(order))).toBe(text)
})
