/** Erasures whose client stops at some request. The members have no definitions. */
import { replicaPurgeRequest, replicaType } from '@synod/actors'
import { storageFull } from '@synod/cluster/client/errors.ts'
import { isDeletion } from '@synod/cluster/node/capacity/growth.ts'
import { address } from '@synod/runtime/protocol'
import { type Application as Outside, Simulation } from '@synod/runtime/simulation'
import { expect, onTestFinished, test, vi } from 'vitest'
import type { Application } from '../../application/application.ts'
import { immortal, nodesFor, Process, type ProcessOptions } from '../../hosts/simulation/process.ts'
import { type Saga, saga } from '../../runs/journal/definition.ts'
import { Ledger } from '../../runs/worker/sagas.fixture.ts'
import { Destination, isCurrent, Ticket, writeTickets } from '../feeds/tickets.fixture.ts'
import { Store } from '../store/store.ts'
import type { EraseOptions } from './erase.ts'
import { ErasureBlocked, ErasureIncomplete } from './model/errors.ts'
import { type ErasurePhase, type ErasureRow, erasureKey } from './model/marker-format.ts'

const Order: Saga = saga({
  type: 'orders',
  steps: { charge: { call: () => 1, undo: { call: () => 1 } }, paid: { wait: 'paid' } },
})

function clusterOf(sim: Simulation, environment: Outside, options: Partial<ProcessOptions>) {
  const logs: string[] = []
  const code: ProcessOptions = {
    actors: [],
    clients: 1,
    deadlineMs: 2_000,
    logger: (_, line) => void logs.push(line),
    ...options,
  }
  const members = sim.nodes.map(node => new Process({ sim, node, environment, asleepMs: () => 0 }, code))
  const connect = (own: Partial<ProcessOptions> = {}, life = immortal): Application =>
    (members[0] as Process).connect(members, life, () => false, own)
  const app = connect({ actors: [Ledger], worker: false, deadlineMs: 60_000 })
  const phase = (prefix = 'acme/'): ErasurePhase | undefined =>
    members
      .flatMap(({ replicas }) => replicas.filter(({ leads }) => leads))
      .map(({ changeStream }) => changeStream.stored(erasureKey(prefix))?.row as ErasureRow | undefined)
      .find(row => row !== undefined)?.state.phase
  return {
    sim,
    members,
    app,
    logs,
    connect,
    phase,
    sleep: (ms: number) => environment.sleep(ms),
    count: async (prefix = 'acme/') => (await app.list(Ledger, prefix)).length,
    fill: (length: number, prefix = 'acme/') =>
      app.transaction(tx =>
        Promise.all(Array.from({ length }, (_, at) => tx.get(Ledger, prefix + at).append('x'))),
      ),
    /** Leaves a saga that cannot be compensated until a worker connects. */
    async startOrder(): Promise<void> {
      const worker = connect({ runs: [Order] })
      await worker.transaction(tx => tx.run(Order, 'acme/order'))
      await worker.wiring.end()
    },
    /** Freezes an eraser at its first request in this phase. Resolves to the function that lets it finish. */
    async freezeIn(
      at: ErasurePhase,
      prefix = 'acme/',
      eraseOptions?: EraseOptions,
    ): Promise<() => Promise<unknown>> {
      const [frozen, thawed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
      let gate: Promise<void> | undefined
      const sending = async <T>(send: () => Promise<T>): Promise<T> => {
        if (phase(prefix) === at) gate = thawed.promise
        if (gate !== undefined) frozen.resolve()
        await gate
        return await send()
      }
      const client = connect(
        { deadlineMs: 60_000 },
        { sending, hears: promise => promise.finally(() => gate) },
      )
      const outcome = client.erase(prefix, eraseOptions).catch(error => error)
      await frozen.promise
      return () => {
        thawed.resolve()
        return outcome
      }
    },
    async untilEnded(prefix = 'acme/'): Promise<void> {
      while (phase(prefix) !== undefined) await environment.sleep(100)
    },
  }
}

function play(
  options: Partial<ProcessOptions>,
  program: (cluster: ReturnType<typeof clusterOf>) => Promise<void>,
) {
  const sim = new Simulation({ seed: 1, nodes: nodesFor(options.replicas) })
  return sim.play(environment => program(clusterOf(sim, environment, options)), { maxMs: 120_000 })
}

/** Rejects the commits of a client as a full node does. */
function fillStorage({ wiring: { store } }: Application): void {
  const { commitAlone } = Store.prototype
  const full = vi.spyOn(Store.prototype, 'commitAlone').mockImplementation(async function (
    this: Store,
    operations,
    ...rest
  ) {
    if (this === store && !isDeletion({ type: 'transact', operations, deadlineMs: 1 }))
      throw storageFull('n1 is full')
    return await commitAlone.call(this, operations, ...rest)
  })
  onTestFinished(() => full.mockRestore())
}

const cancel = { cancelSagas: true }

test.each([undefined, 3])(
  '[ER9, ER10] members finish an erasure, and its client then deletes no more (replicas: %s)',
  replicas =>
    play({ replicas }, async ({ fill, count, freezeIn, untilEnded, logs }) => {
      await fill(260)
      const thaw = await freezeIn('deleting')
      expect(await count()).toBe(10)
      await untilEnded()
      expect(await count()).toBe(0)
      expect(logs.filter(line => line.includes('resuming'))).toEqual([
        'resuming the interrupted erasure of acme/',
      ])
      await fill(100)
      expect(await thaw()).toBeInstanceOf(ErasureIncomplete)
      expect(await count()).toBe(100)
    }),
)

test('[ER10] members delete nothing after the batch that emptied the tenant', () =>
  play({}, async ({ fill, count, freezeIn, untilEnded }) => {
    await fill(260)
    await freezeIn('emptied')
    expect(await count()).toBe(0)
    await fill(1)
    await untilEnded()
    expect(await count()).toBe(1)
  }))

test.each(['deleting', 'emptied'] as const)(
  '[CF10, ER7] members request the purge only after a feed has delivered an erasure that was %s',
  phase =>
    play({}, async ({ connect, members, freezeIn, untilEnded, sleep }) => {
      const destination = new Destination()
      const worker = connect({ actors: [Ticket], runs: [destination.feed] })
      await writeTickets(
        worker,
        Array.from({ length: 260 }, (_, at) => `acme/${at}`),
      )
      while (!(await isCurrent(worker))) await sleep(100)
      destination.intercept = () => Promise.reject(new Error('acme is invalid'))
      const { wiring } = (members[0] as Process).application
      await freezeIn(phase)
      const ended = untilEnded().then(() => JSON.stringify(wiring.groups.all[0].changeStream.snapshot()))
      await sleep(20_000)
      destination.intercept = () => undefined
      expect((await ended).includes('acme')).toBe(false)
      expect(destination.states).toEqual({})
    }),
)

test('[CF10, ER10] an erasure that waits for a feed neither changes a reopened tenant nor waits for its writes', () => {
  const eraseDependents = vi.fn(async () => undefined)
  return play({ actors: [{ ...Ledger, eraseDependents }] }, async ({ connect, freezeIn, phase, sleep }) => {
    const destination = new Destination()
    const worker = connect({ actors: [Ticket], runs: [destination.feed] })
    await writeTickets(worker, ['acme/old'])
    while (!(await isCurrent(worker))) await sleep(100)
    destination.intercept = () => Promise.reject(new Error('down'))
    await freezeIn('emptied')
    await sleep(15_000)
    expect(phase()).toBe('delivering')
    eraseDependents.mockClear()
    // The tenant has a mark at all times.
    destination.intercept = () => writeTickets(worker, ['acme/new'], `${destination.calls.length}`)
    while (phase() !== undefined) await sleep(100)
    expect([Object.keys(destination.states), eraseDependents.mock.calls]).toEqual([['acme/new'], []])
  })
})

test('[ER9, ER11] an erasure that was cancelling sagas stays pending until they are compensated', () =>
  play({}, async ({ connect, fill, count, startOrder, freezeIn, untilEnded, logs, sleep }) => {
    await Promise.all([fill(1), startOrder()])
    await freezeIn('cancelling', 'acme/', cancel)
    await expect(connect().erase('acme/')).rejects.toThrow('resumes automatically')
    while (!logs.some(line => line.includes('run orders acme/order has not finished'))) await sleep(100)
    expect(await count()).toBe(1)
    connect({ runs: [Order] })
    await untilEnded()
    expect(await count()).toBe(0)
  }))

test('[ER11] blocked erasures renew their marker while they wait, and leave none', () =>
  play({ deadlineMs: 12_000 }, async ({ connect, startOrder, phase, logs, sleep }) => {
    await startOrder()
    const erase = () => expect(connect().erase('acme/', cancel)).rejects.toThrow(ErasureBlocked)
    await Promise.all([erase(), sleep(11_000).then(erase)])
    await sleep(500)
    expect(phase()).toBeUndefined()
    expect(logs.join()).not.toContain('resuming')
  }))

test('[ER12] a cluster with another ID resumes only the erasures that have deleted rows', () =>
  play({ clusterId: () => 'restored' }, async ({ app, fill, count, startOrder, freezeIn, untilEnded }) => {
    await Promise.all([fill(1), fill(260, 'globex/'), startOrder()])
    await Promise.all([freezeIn('cancelling', 'acme/', cancel), freezeIn('deleting', 'globex/')])
    await Promise.all([untilEnded(), untilEnded('globex/')])
    expect([await count(), await count('globex/')]).toEqual([1, 0])
    expect(await app.sagas.status(Order, 'acme/order')).toMatchObject({ state: 'waiting' })
  }))

test('[ER9] a client erases without a marker while the cluster is full', () =>
  play({}, async ({ app, fill, logs }) => {
    await fill(2)
    fillStorage(app)
    expect(await app.erase('acme/')).toEqual({ rows: 2 })
    expect(logs.join()).toContain('too full to record an erasure')
  }))

test('[ER10] a paused eraser neither cancels the sagas of a reopened tenant, nor reports that nothing was erased', () =>
  play({}, async ({ connect, startOrder, freezeIn }) => {
    await startOrder()
    const thaw = await freezeIn('cancelling', 'acme/', cancel)
    const worker = connect({ runs: [Order] })
    await worker.erase('acme/', cancel)
    await worker.transaction(tx => tx.run(Order, 'acme/new'))
    expect(await thaw()).toBeInstanceOf(ErasureIncomplete)
    expect(await worker.sagas.status(Order, 'acme/new')).not.toHaveProperty('failure')
  }))

test('[ER10] a paused eraser does not join a later erasure', () =>
  play({}, async ({ app, fill, count, freezeIn }) => {
    await fill(251)
    const thaw = await freezeIn('deleting')
    await app.erase('acme/')
    await fill(251)
    await freezeIn('deleting')
    expect(await thaw()).toBeInstanceOf(ErasureIncomplete)
    expect(await count()).toBe(1)
  }))

test('[ER10] a delayed first commit leaves no marker in a tenant that has been erased', () =>
  play({}, async ({ connect, startOrder, phase }) => {
    await startOrder()
    const { commitAlone } = Store.prototype
    const delayed = vi.spyOn(Store.prototype, 'commitAlone')
    onTestFinished(() => delayed.mockRestore())
    delayed.mockImplementationOnce(async function (this: Store, ...args) {
      await connect({ runs: [Order] }).erase('acme/', cancel)
      await Promise.allSettled([commitAlone.apply(this, args)])
      throw new Error('crashed')
    })
    await expect(connect({ deadlineMs: 60_000 }).erase('acme/', cancel)).rejects.toThrow('crashed')
    expect(phase()).toBeUndefined()
  }))

test('[ER3, ER9] a resumed erasure cancels no saga without cancelSagas', () =>
  play({}, async ({ app, fill, startOrder, freezeIn, logs, sleep }) => {
    await fill(251)
    await freezeIn('deleting')
    await startOrder()
    while (!logs.some(line => line.includes('has not finished'))) await sleep(100)
    expect(await app.sagas.status(Order, 'acme/order')).not.toHaveProperty('failure')
  }))

test('[ER4, ER9] an erasure that gives up on a busy tenant leaves no marker', () =>
  play({}, async ({ connect, fill, phase }) => {
    let writes = 0
    const sending = <T>(send: () => Promise<T>): Promise<T> => fill(1, `acme/${writes++}-`).then(send)
    await expect(connect({}, { ...immortal, sending }).erase('acme/')).rejects.toThrow(
      'still being written to',
    )
    expect(phase()).toBeUndefined()
  }))

test('[ER3] an erasure that waits for the report of a failure asks for a worker', () =>
  play({}, async ({ connect }) => {
    const Invoice: Saga = saga({ type: 'invoices', steps: { paid: { wait: 'paid' } } })
    const client = connect({ runs: [Invoice], worker: false })
    await client.transaction(tx => tx.run(Invoice, 'acme/1'))
    await expect(client.erase('acme/', cancel)).rejects.toThrow('start a worker')
  }))

test.each([false, true])('[PG8] a group that is down purges after the erasure (full: %s)', isFull =>
  play({ replicas: 3 }, async ({ sim, members, connect, fill, count, phase, logs, sleep }) => {
    const { groups, store } = connect().wiring
    const groupsOn = ({ replicas, node }: Process) => replicas.filter(one => one.members.includes(node))
    const requests = (): boolean[] =>
      members.flatMap(groupsOn).map(({ node, group }) => {
        const state = sim.state(address(node, replicaType, group))
        return state !== undefined && replicaPurgeRequest(state)?.request !== 0
      })
    const { replicas } = members[0] as Process
    const voters = replicas.find(({ group }) => group === groups.of('acme/').name)?.members ?? []
    const down = [...sim.nodes.filter(node => !voters.includes(node)), ...voters.slice(-1)]
    await fill(2)
    for (const node of down) sim.crash(node)
    const client = connect({ deadlineMs: 10_000 })
    if (isFull) fillStorage(client)
    expect(await client.erase('acme/')).toEqual({ rows: 2 })
    expect(await client.erase('acme/')).toEqual({ rows: 0 })
    expect(phase()).toBeUndefined()
    await fill(1)
    // Both calls and both notices have then failed to reach the group.
    while (logs.filter(line => line.includes('a group is unavailable')).length < 4) await sleep(500)
    expect(requests()).toContain(true)

    sim.heal()
    while (requests().includes(false)) await sleep(500)
    while ((await store.scan('', undefined, { dueAt: store.environment.nowMs() + 5_000 })).entries.length > 1)
      await sleep(500)
    expect(await count()).toBe(1)
    expect(logs.join()).not.toContain('resuming')
  }),
)
