import { storageGrowth } from '@synod/cluster/node/capacity/growth.ts'
import { type ActivityStatus, Budget } from '@synod/runtime/protocol'
import { Simulation } from '@synod/runtime/simulation'
import { expect, test, vi } from 'vitest'
import { keyIn, playGroups } from '../../app.fixture.ts'
import type { Application } from '../../application/application.ts'
import { Process, type ProcessOptions } from '../../hosts/simulation/process.ts'
import { job } from '../../runs/jobs/model/definition.ts'
import { saga } from '../../runs/journal/definition.ts'
import { workflow } from '../../runs/workflows/model/definition.ts'
import { WorkOffers } from '../groups/work-offers.ts'
import { actor } from '../model/actors/definition.ts'
import type { Environment } from '../model/environment.ts'

const heap = vi.hoisted(() => ({ hasSpace: false }))
vi.mock(import('@synod/cluster/node/capacity/heap-limit.ts'), async original => ({
  ...(await original()),
  oldLimitBytes: () => 8 << 20,
  oldUsedBytes: () => (heap.hasSpace ? 0 : 8 << 20),
}))

interface Member {
  readonly app: Application
  readonly environment: Pick<Environment, 'sleep'>
  readonly budget: Budget
  readonly disk: { isFull: boolean; rejects: number }
  readonly errors: readonly string[]
  readonly ended: readonly ActivityStatus[]
}

const fired: string[] = []
const File = actor({
  type: 'files',
  state: () => ({ name: '', text: '', items: [] as object[] }),
  timers: {
    grow(file) {
      fired.push(file.name)
      file.text += '!'.repeat(100)
    },
    expire: (_file, { deleteActor }) => deleteActor(),
  },
  on: {
    set: (file, fields: object) => void Object.assign(file, fields),
    plan: (_file, name: 'grow' | 'expire', { timer }) => timer(name, 1_000),
  },
})
const large = 'x'.repeat(100_000)

function play(sagas: ProcessOptions['runs'], program: (member: Member) => Promise<void>): Promise<void> {
  const sim = new Simulation({ seed: 1, nodes: ['n1'] })
  const [disk, errors, ended] = [
    { isFull: false, rejects: storageGrowth.rows as number },
    [] as string[],
    [] as ActivityStatus[],
  ]
  const budget = new Budget({ onEnd: activity => ended.push(activity) })
  const options: ProcessOptions = {
    actors: [File],
    runs: sagas,
    budget,
    capacityError: left => (disk.isFull && left >= disk.rejects ? 'the disk is full' : undefined),
    logger: (level, message) => void (level === 'error' && errors.push(message)),
  }
  fired.length = 0
  heap.hasSpace = false
  return sim.play(environment => {
    const [app] = sim.nodes.map(
      node => new Process({ sim, node, environment, asleepMs: () => 0 }, options).application,
    )
    return program({ app: app as Application, environment, budget, disk, errors, ended })
  })
}

test('the timers of large actors fire in order, and a small one overtakes them', () =>
  play([], async ({ app, environment, budget, ended }) => {
    for (const name of 'abcde') await app.get(File, name).set({ name, text: name === 'e' ? '' : large })
    await app.transaction(tx => Promise.all([...'abcde'].map(name => tx.get(File, name).plan('grow'))))
    await environment.sleep(2_000)
    expect(fired.join('')).toBe('aebcd')
    expect(ended).toMatchObject([{ name: 'timers of large actors', progress: { done: 4 } }])
    expect(budget.activities()).toEqual([])
  }))

test('a poll of a client receives few large rows', async () => {
  const row = { state: { text: large.repeat(8) } }
  const environment = { nowMs: () => 0, random: () => 0 } as Environment
  const offers = new WorkOffers({ stored: () => ({ row, version: 1 }) }, environment)
  offers.announce(['files'])
  for (const key of 'abcde') offers.offer('files', key)
  const poll = async () => (await offers.poll({ type: 'work', types: ['files'], limit: 32 })).items.length
  expect(await poll()).toBe(3)
  expect([...'abcde'].filter(key => offers.has('files', key))).toEqual(['d', 'e'])
  expect(await poll()).toBe(2)
})

test('few large sagas run a step at once, block no others, and keep their payload', () => {
  const gate = Promise.withResolvers<void>()
  const seen: number[] = []
  const Slow = saga({
    type: 'slow',
    steps: {
      first: { call: async (_: { text: string }) => 'abc' },
      second: {
        async call({ text, first }: { text: string; first: string }) {
          seen.push(text.length + first.length)
          if (text !== '') await gate.promise
        },
      },
    },
  })
  const Fast = saga({ type: 'fast', steps: { only: { call: async (_: { text: string }) => 1 } } })
  return play([Slow, Fast], async ({ app, environment, budget }) => {
    for (const key of 'abcde')
      await app.transaction(tx => tx.run(Slow, key, { text: large }, { delayMs: 500 }))
    await environment.sleep(3_000)
    await app.run(Fast, 'large', { text: large })
    await app.run(Slow, 'small', { text: '' })
    expect(seen.splice(0)).toEqual([100_003, 100_003, 3])
    gate.resolve()
    await environment.sleep(1_000)
    expect(seen).toEqual([100_003, 100_003, 100_003])
    expect(budget.activities()).toEqual([])
  })
})

test('few calls of a step run at once after it has returned a large result', () => {
  let onCall = async (): Promise<void> => undefined
  const Fetch = saga({ type: 'fetches', steps: { get: { call: () => onCall().then(() => large) } } })
  return play([Fetch], async ({ app, environment }) => {
    await app.run(Fetch, 'first')
    let [running, peak] = [0, 0]
    onCall = async () => {
      peak = Math.max(peak, ++running)
      await environment.sleep(100)
      running -= 1
    }
    await Promise.all([...'abcd'].map(key => app.run(Fetch, key)))
    expect(peak).toBe(2)
  })
})

test('retained changes are limited by their heap size, over all subscriptions', () =>
  play([], async ({ app }) => {
    const [a, b] = [app.watch(File, 'a'), app.watch(File, 'b')]
    const [{ value: first }] = await Promise.all([a.next(), b.next()])
    const items = Array.from({ length: 2_000 }, () => ({}))
    for (const [at, key] of [...'aaaabb'].entries()) await app.get(File, key).set({ name: `${at}`, items })
    const updates = [a, b, app.watch(File, 'a', { after: first?.cursor })].map(one => one.next())
    expect((await Promise.all(updates)).map(({ value }) => value?.isSnapshot)).toEqual([true, false, true])
  }))

test('a timer pauses while storage is full, and one that deletes does not', () =>
  play([], async ({ app, environment, budget, disk, errors }) => {
    await app.get(File, 'a').plan('grow')
    await app.get(File, 'b').set({ text: 'old' })
    await app.get(File, 'b').plan('expire')
    disk.isFull = true
    await environment.sleep(20_000)
    expect(budget.activities()).toMatchObject([{ name: 'timers', paused: { lacks: 'disk' } }])
    expect((await app.read(File, 'b')).state.text).toBe('')
    disk.isFull = false
    await environment.sleep(1_500)
    expect((await app.read(File, 'a')).state.text).toHaveLength(100)
    expect([errors, budget.activities()]).toEqual([[], []])
  }))

test.each(['charge', 'record'])('a saga survives storage that fills during its step %s', step => {
  let onStep = (_name: string): void => undefined
  let charges = 0
  const Order = saga({
    type: 'orders',
    steps: {
      charge: {
        maxAttempts: 1,
        async call() {
          onStep('charge')
          return `${++charges}`.repeat(500)
        },
      },
      record: {
        change(tx) {
          onStep('record')
          return tx.get(File, 'a').set({ text: 'paid' })
        },
      },
    },
  })
  return play([Order], async ({ app, environment, budget, disk, errors }) => {
    disk.rejects = storageGrowth.backlog
    onStep = name => {
      disk.isFull ||= name === step
    }
    await app.transaction(tx => tx.run(Order, 'o'))
    await environment.sleep(50_000)
    expect(budget.activities()).toMatchObject([{ name: 'sagas', paused: { lacks: 'disk' } }])
    onStep = () => undefined
    disk.isFull = false
    await app.run(Order, 'o')
    expect([(await app.read(File, 'a')).state.text, charges, errors]).toEqual(['paid', 1, []])
  })
})

test.each([
  { kind: 'job', maxAttempts: 2, calls: 2 },
  { kind: 'job', maxAttempts: 1, calls: 1 },
  { kind: 'workflow', maxAttempts: 2, calls: 2 },
  { kind: 'workflow', maxAttempts: 1, calls: 1 },
])('a $kind with $maxAttempts attempts that needs space waits for it', ({ kind, maxAttempts, calls }) => {
  let started = 0
  let write = (): Promise<unknown> => Promise.reject(new Error('too early'))
  const run = () => {
    started += 1
    return write().catch((cause: unknown) => {
      throw new Error('the export failed', { cause })
    })
  }
  const Export =
    kind === 'job'
      ? job({ type: 'exports', maxAttempts, run })
      : workflow({ type: 'exports', run: ctx => ctx.step('export', run, { maxAttempts }) })
  const Cleanup = job({ type: 'cleanups', run: () => 'done' })
  return play([Export, Cleanup], async ({ app, environment, disk }) => {
    write = () => app.get(File, 'a').set({ text: 'exported' })
    const exported = await app.start(Export as typeof Cleanup, {} as never, { delayMs: 100 })
    const cleanup = await app.start(Cleanup, {} as never, { delayMs: 100 })
    disk.isFull = true
    expect(await cleanup.result()).toBe('done')
    await environment.sleep(10_000)
    expect([started, (await exported.status())?.waitingFor]).toEqual([
      calls - 1,
      expect.stringContaining('waits for space'),
    ])
    disk.isFull = false
    await exported.result()
    expect(started).toBe(calls)
  })
})

test.each(['saga', 'workflow'])(
  'a %s that is cancelled while a call waits for space never makes that call',
  kind => {
    const calls: string[] = []
    const charge = () => void calls.push('charge')
    const undo = () => void calls.push('refund')
    const Order =
      kind === 'saga'
        ? saga({ type: 'orders', steps: { charge: { call: charge, maxAttempts: 1, undo: { call: undo } } } })
        : workflow({ type: 'orders', run: ctx => ctx.step('charge', charge, { maxAttempts: 1, undo }) })
    return play([Order], async ({ app, environment, disk }) => {
      const order = await app.start(Order as never, {} as never, { delayMs: 100 })
      disk.isFull = true
      await environment.sleep(1_000)
      await order.cancel()
      disk.isFull = false
      await expect(order.result()).rejects.toMatchObject({ name: 'Undone' })
      await environment.sleep(10_000)
      expect([calls, (await order.status())?.state]).toEqual([[], 'compensated'])
    })
  },
)

test('an erasure reports the rows that it has deleted', () =>
  play([], async ({ app, ended }) => {
    for (const name of 'ab') await app.get(File, `acme/${name}`).set({ name })
    await app.erase('acme/')
    expect(ended).toMatchObject([{ name: 'erasure', progress: { done: 2, unit: 'rows' } }])
  }))

test.each([
  ['transactions', 4, 16],
  ['sagas', 2, 8],
])('more large %s start while the heap has space, up to a limit', (kind, share, limit) => {
  const gate = Promise.withResolvers<void>()
  let running = 0
  const block = (): Promise<void> => {
    running += 1
    return gate.promise
  }
  const Slow = saga({ type: 'slow', steps: { only: { call: (_: { text: string }) => block() } } })
  return play([Slow], async ({ app, environment }) => {
    await app.get(File, 'a').set({ text: large })
    const results = Array.from({ length: limit + 2 }, (_, at) =>
      app.transaction(async tx => {
        if (kind === 'sagas') await tx.run(Slow, `${at}`, { text: large }, { delayMs: 100 })
        else await tx.get(File, 'a').set({}).then(block)
      }),
    )
    await environment.sleep(1_000)
    expect(running).toBe(share)
    heap.hasSpace = true
    await environment.sleep(1_500)
    expect(running).toBe(limit)
    gate.resolve()
    await Promise.all(results)
  })
})

test('large results that wait for their commit are serialized, and arrive intact', () => {
  const gate = Promise.withResolvers<void>()
  let calls = 0
  const Fetch = saga({
    type: 'fetches',
    steps: {
      get: {
        call: ({ key }: { key: string }) =>
          gate.promise.then(() => {
            calls += 1
            return `${key}\u20ac${large}`
          }),
      },
    },
  })
  return play([Fetch], async ({ app, environment }) => {
    const keys = [...'abcd']
    const results = Promise.all(keys.map(key => app.run(Fetch, key, { key })))
    await environment.sleep(500)
    const from = vi.spyOn(Buffer, 'from')
    gate.resolve()
    expect(await results).toEqual(keys.map(key => ({ get: `${key}\u20ac${large}` })))
    const serialized = from.mock.calls.filter(([text]) => `${text}`.startsWith('{"type":"succeeded"'))
    from.mockRestore()
    expect([serialized.length, calls]).toEqual([3, 4])
  })
})

test('the large timers of a group without a quorum do not block those of another group', () =>
  playGroups(
    () => [File],
    async ({ sim, environment, apps: [, , app] }) => {
      heap.hasSpace = true
      fired.length = 0
      // A call before its node has started would fail over to another node.
      await environment.sleep(500)
      for (const name of 'abc') await app.get(File, keyIn(0, name)).set({ name, text: large })
      await app.get(File, keyIn(2)).set({ name: 'healthy', text: large })
      for (const name of 'abc') await app.get(File, keyIn(0, name)).plan('grow')
      await environment.sleep(500)
      for (const at of [1, 2]) sim.partition(sim.nodes.slice(0, at), sim.nodes.slice(at))
      await environment.sleep(12_000)
      await app.get(File, keyIn(2)).plan('grow')
      await environment.sleep(2_000)
      expect(fired).toContain('healthy')
    },
  ))

test.each(['at the start', 'after a step', 'after a transaction', 'beside a step'])(
  'workflows that fan out %s take turns, and call each step once',
  async when => {
    let sleep: Environment['sleep']
    const calls = { running: 0, most: 0, keys: [] as string[] }
    const part = async ({ key }: { key: string }) => {
      calls.keys.push(key)
      calls.most = Math.max(calls.most, ++calls.running)
      await sleep(500)
      calls.running -= 1
    }
    const Wide = workflow({
      type: 'wide',
      async run(ctx) {
        const slow = when === 'beside a step' && ctx.step('slow', () => sleep(800))
        if (when.endsWith('step')) await ctx.step('first', () => sleep(100))
        if (when.endsWith('transaction')) await ctx.transaction('first', tx => tx.get(File, ctx.key).set({}))
        const parts = await Promise.all(Array.from({ length: 40 }, () => ctx.step('part', part)))
        await slow
        return parts.length
      },
    })
    await play([Wide], async ({ app, environment, budget, errors }) => {
      sleep = ms => environment.sleep(ms)
      const results = await Promise.all([...'abcdefghij'].map(key => app.run(Wide, key, {})))
      expect(results).toEqual(Array(10).fill(40))
      expect([calls.keys.length, new Set(calls.keys).size]).toEqual([400, 400])
      expect(calls.most).toBeGreaterThanOrEqual(40)
      expect(calls.most).toBeLessThanOrEqual(200)
      await sleep(1_000)
      expect([errors, budget.activities()]).toEqual([[], []])
    })
  },
)
