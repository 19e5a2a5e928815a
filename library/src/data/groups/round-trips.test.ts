/** The network round trips that each operation waits for, on three members in virtual time. */
import { Simulation } from '@synod/runtime/simulation'
import { expect, test } from 'vitest'
import type { Application } from '../../application/application.ts'
import { nodesFor, Process } from '../../hosts/simulation/process.ts'
import { actor, collection, job, queue, saga, unique } from '../../index.ts'
import type { Transaction } from '../model/transaction.ts'

const roundTripMs = 30
/** Longer than a process trusts a response or a clock reading. */
const quietMs = 2_537

const Account = actor({
  type: 'accounts',
  alwaysStore: true,
  state: () => ({ n: 0, log: collection<number>() }),
  index: { n: ({ n }) => n },
  on: { add: account => ++account.n, get: ({ n }) => n, record: ({ log }) => void log.append(1) },
})
const User = actor({
  type: 'users',
  state: () => ({ name: '' }),
  index: { name: unique(({ name }) => name) },
})
let serial = 0
const add = (tx: Pick<Transaction, 'get'>) => tx.get(Account, `a${serial++}`).add()
const Pay = saga({
  type: 'payments',
  steps: {
    debit: { change: add, undo: { change: add } },
    charge: { call: async () => 'receipt' },
    credit: { change: add },
  },
})
const Mail = job({
  type: 'mails',
  queue: queue({ name: 'mail', concurrency: 1 }),
  run: async () => undefined,
})

function onCluster<Result>(
  program: (cluster: {
    apps: Application[]
    /** Of the operation, after a quiet period. */
    measure(operation: () => Promise<unknown>): Promise<{ roundTrips: number; commands: number }>
    sleep(ms: number): Promise<void>
    commands(): number
  }) => Promise<Result>,
  replicas?: number,
): Promise<Result> {
  const network = { minDelayMs: roundTripMs / 2, maxDelayMs: roundTripMs / 2 }
  const sim = new Simulation({ seed: 1, nodes: nodesFor(replicas), network })
  return sim.play(async environment => {
    const options = { actors: [Account, User], runs: [Pay, Mail], replicas }
    const processes = sim.nodes.map(
      node => new Process({ sim, node, environment, asleepMs: () => 0 }, options),
    )
    const sleep = (ms: number) => environment.sleep(ms)
    const sending = async <Reply>(send: () => Promise<Reply>): Promise<Reply> => {
      await sleep(roundTripMs / 2)
      const reply = await send()
      await sleep(roundTripMs / 2)
      return reply
    }
    const first = processes[0] as Process
    const client = first.connect(processes, { hears: promise => promise, sending }, () => false)
    await first.application.get(Account, 'known').record()
    await sleep(5_000)
    const commands = () =>
      first.replicas.reduce(
        (sum, _, at) =>
          sum + Math.max(...processes.map(({ replicas }) => replicas[at]?.changeStream.point ?? 0)),
        0,
      )
    const measure = async (operation: () => Promise<unknown>) => {
      await sleep(quietMs)
      const [startMs, before] = [sim.now, commands()]
      await operation()
      // The disks add a fraction.
      return { roundTrips: Math.round((sim.now - startMs) / roundTripMs), commands: commands() - before }
    }
    const members = [processes.find(({ leads }) => leads), processes.find(({ leads }) => !leads) ?? first]
    return program({
      apps: [...members.map(one => (one as Process).application), client],
      measure,
      sleep,
      commands,
    })
  })
}

type Operation = (app: Application) => Promise<unknown>

async function readFive(tx: Transaction): Promise<void> {
  for (const key of 'abcde') await tx.get(Account, key).get()
}

async function transfer(tx: Transaction): Promise<void> {
  await add(tx)
  await add(tx)
}

/** The counts are on the leader, on a follower, and through `connect`. */
test.each<[string, number[], 'reads' | 'writes', Operation]>([
  ['a method that reads', [1, 1, 2], 'reads', app => app.get(Account, 'known').get()],
  ['read', [1, 1, 2], 'reads', app => app.read(Account, 'known')],
  ['find', [1, 1, 2], 'reads', app => app.find(Account, 'n', 0)],
  ['list', [1, 1, 2], 'reads', app => app.list(Account, '', { limit: 10 })],
  ['count', [1, 1, 2], 'reads', app => app.count(Account, 'n', 0)],
  ['entries', [1, 1, 2], 'reads', app => app.entries(Account, 'known', 'log')],
  ['a transaction of five reads', [1, 1, 7], 'reads', app => app.transaction(readFive)],
  ['a write', [1, 2, 3], 'writes', add],
  ['a transfer', [1, 2, 4], 'writes', app => app.transaction(transfer)],
  ['a payment saga', [2, 4, 7], 'writes', app => app.run(Pay, `p${serial++}`)],
])('[OQ26] %s takes %j round trips', (_, roundTrips, kind, operation) =>
  onCluster(async ({ apps, measure }) => {
    const results = []
    for (const app of apps) {
      // A client learns which methods write.
      await operation(app)
      results.push(await measure(() => operation(app)))
    }
    expect(results.map(result => result.roundTrips)).toEqual(roundTrips)
    if (kind === 'reads') expect(results.map(({ commands }) => commands)).toEqual([0, 0, 0])
  }),
)

test.each<[string, Operation]>([
  [
    'a transaction with three queries',
    app =>
      app.transaction(async tx => {
        await tx.find(Account, 'n', 0)
        await tx.list(Account, '', { limit: 10 })
        await tx.count(Account, 'n', 1)
        await add(tx)
      }),
  ],
  ['a unique insert', app => app.get(User, `u${serial++}`).create({ name: `n${serial}` })],
])('[TQ5] on a member, %s takes the round trips and the command of a write', (_, operation) =>
  onCluster(async ({ apps, measure }) => {
    for (const app of apps.slice(0, 2)) {
      await operation(app)
      const write = await measure(() => add(app))
      expect(write.commands).toBe(1)
      expect(await measure(() => operation(app))).toEqual(write)
    }
  }),
)

test('[FR3] a query does not wait for the read point of an earlier one', () =>
  onCluster(async ({ apps, measure, sleep }) => {
    for (const app of apps.slice(0, 2)) {
      const { roundTrips } = await measure(async () => {
        const earlier = app.find(Account, 'n', 0)
        await sleep(roundTripMs / 10)
        await Promise.all([earlier, app.find(Account, 'n', 0)])
      })
      expect(roundTrips).toBe(1)
    }
  }))

test('[FR11] a query on a follower sees the write before it in one round trip', () =>
  onCluster(async ({ apps, measure }) => {
    const [leader, follower] = apps as [Application, Application]
    const { roundTrips } = await measure(async () => {
      await leader.get(Account, 'known').add()
      expect(await follower.find(Account, 'n', 1)).toHaveLength(1)
    })
    expect(roundTrips).toBe(2)
  }))

test('[FR11] a subscriber on a follower sees a write when its writer does', () =>
  onCluster(async ({ apps, measure }) => {
    const follower = apps[1] as Application
    const updates = follower.watch(Account, 'known')
    await updates.next()
    // The heartbeats must not explain it, so the writes fall at different times between them.
    for (let count = 0; count < 5; count++) {
      const seen = await measure(() => Promise.all([follower.get(Account, 'known').add(), updates.next()]))
      expect(seen.roundTrips).toBe(2)
    }
    await updates.return()
  }))

test('[OQ20] with replicas, neither queries nor a paused queue write to the log', () =>
  onCluster(async ({ apps, sleep, commands }) => {
    const app = apps[0] as Application
    await app.queues.pause('mail')
    await app.start(Mail, undefined)
    await sleep(5_000)
    const before = commands()
    for (const one of apps) expect(await one.find(Account, 'n', 0)).toHaveLength(1)
    await sleep(5_000)
    expect(commands() - before).toBe(0)
  }, 3))

test('[SN5] app.query takes one round trip on a member, however many reads it has', () =>
  onCluster(async ({ apps, measure }) => {
    const query = (app: Application) =>
      app.query(async db => [
        await db.count(Account),
        await db.find(Account, 'n', 0),
        await db.read(Account, 'known'),
      ])
    for (const app of apps.slice(0, 2)) {
      expect(await measure(() => query(app))).toEqual({ roundTrips: 1, commands: 0 })
      expect(await measure(() => query(app).then(() => query(app)))).toEqual({ roundTrips: 2, commands: 0 })
    }
  }))
