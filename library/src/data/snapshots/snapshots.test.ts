import { Unavailable } from '@synod/cluster/client/errors.ts'
import { Simulation } from '@synod/runtime/simulation'
import { expect, onTestFinished, test, vi } from 'vitest'
import { keyIn, play, playGroups } from '../../app.fixture.ts'
import type { Application } from '../../application/application.ts'
import { immortal, nodesFor, Process } from '../../hosts/simulation/process.ts'
import { actor, counter, type Database, job, range } from '../../index.ts'
import type { Transaction } from '../model/transaction.ts'
import { Account, deploy, numbered, open } from '../queries/deployments.fixture.ts'
import { Tail } from '../watch/tail.ts'
import { Source } from './source.ts'

const Cell = actor({
  type: 'cells',
  alwaysStore: true,
  state: () => ({ n: 0 }),
  index: { n: ({ n }) => n },
  on: {
    add: (cell, amount: number) => (cell.n += amount),
    remove: (_cell, _, { deleteActor }) => deleteActor(),
  },
})
const numberIn = async (db: Database, key: string) => (await db.read(Cell, key)).state.n
const summary = async (db: Database) => ({
  total: await db.count(Cell),
  positive: await db.count(Cell, 'n', range({ gt: 0 })),
  found: (await db.find(Cell, 'n', range({ gt: 0 }))).length,
  hasFirst: await db.exists(Cell, 'k0'),
})

test('[SN5, SN6] a query has every acknowledged change, and the same reads as the application', () =>
  play([Cell], async ({ apps, environment }) => {
    expect(await apps[1].query(summary)).toEqual({ total: 0, positive: 0, found: 0, hasFirst: false })
    for (let count = 1; count <= 9; count++) {
      const reader = apps[(count + 1) % 3] as Application
      await apps[count % 3]?.get(Cell, `k${count - 1}`).add(1)
      const expected = { total: count, positive: count, found: count, hasFirst: true }
      expect([await reader.query(summary), await summary(reader)]).toEqual([expected, expected])
      // The sources stop and start again.
      if (count % 4 === 0) await environment.sleep(5_000)
    }
    await apps[0].get(Cell, 'k0').remove()
    expect(await apps[1].query(db => db.exists(Cell, 'k0'))).toBe(false)
  }))

test('[SN6] an actor that stores only a counter exists', () => {
  const Page = actor({
    type: 'pages',
    state: () => ({ views: counter(0) }),
    on: { view: page => void page.views.add(1) },
  })
  return play([Page], async ({ apps: [app] }) => {
    await app.get(Page, 'a').view()
    expect([await app.exists(Page, 'a'), await app.exists(Page, 'b')]).toEqual([true, false])
  })
})

test('[SN6] a deleted actor does not exist while it waits to start a run', () => {
  const Notify = job({ type: 'notifications', run: () => undefined })
  const Door = actor({
    type: 'doors',
    state: () => ({}),
    on: {
      close(_door, _, { run, deleteActor }) {
        run(Notify, 'a')
        deleteActor()
      },
    },
  })
  return deploy({ actors: [Door], runs: [Notify] }, async ({ members: [app] }) => {
    const close = (tx: Transaction) =>
      tx
        .get(Door, 'a')
        .close()
        .then(() => tx.exists(Door, 'a'))
    expect(await app.transaction(close)).toBe(false)
  })
})

test('[SN5] an error counts only if its reads were current', () =>
  play([Cell], async ({ apps }) => {
    const required = async (db: Database, key: string) => {
      if (!(await db.exists(Cell, key))) throw new Error(`${key} not found`)
    }
    for (const [at, app] of apps.entries()) {
      await expect(app.query(db => required(db, `k${at}`))).rejects.toThrow('not found')
      await apps[(at + 1) % 3]?.get(Cell, `k${at}`).add(1)
      await app.query(db => required(db, `k${at}`))
    }
    await expect(apps[0].query(() => apps[0].read(Cell, 'k0'))).rejects.toThrow('inside a query')
  }))

test('[SN5] a function that hangs, and an isolated process, get an error by the deadline', () =>
  play([Cell], async ({ apps: [app], sim }) => {
    await app.query(summary)
    await expect(app.query(() => new Promise(() => undefined))).rejects.toThrow(
      'its function has not returned',
    )
    for (const node of sim.nodes)
      sim.partition(
        [node],
        sim.nodes.filter(other => other !== node),
      )
    const startMs = sim.now
    await expect(app.query(summary)).rejects.toThrow(Unavailable)
    expect(sim.now - startMs).toBeLessThanOrEqual(10_001)
    sim.heal()
    expect(await app.query(summary)).toMatchObject({ total: 0 })
  }))

test('[SN1, SN4] a count and a page agree under steady writes, on a member and on a client', () =>
  playGroups(
    () => [Cell],
    async ({ apps, processes, environment }) => {
      const client = processes[0]?.connect(processes, immortal, () => false) as Application
      let isDone = false
      const writing = (async () => {
        for (let count = 0; !isDone; count++)
          await apps[0].get(Cell, `t/${count % 300}`)[count % 7 ? 'add' : 'remove'](1 as never)
      })()
      for (let round = 0; round < 30; round++) {
        const reader = [client, ...apps][round % 6] as Application
        const [total, listed] = await reader.query(async db => [
          await db.count(Cell, 't/'),
          (await db.list(Cell, 't/')).length,
        ])
        expect(total).toBe(listed)
        await environment.sleep(5)
      }
      isDone = true
      await writing
    },
  ))

test.each([
  ['a small count in all groups', true, 20],
  ['a large count through a client', false, 1_100],
])('[SN4] writes to other rows do not starve %s', (_, isPartitioned, matches) => {
  const sim = new Simulation({ seed: 1, nodes: nodesFor(isPartitioned ? 3 : undefined) })
  return sim.play(async environment => {
    const options = { actors: [Cell], replicas: isPartitioned ? 3 : undefined, deadlineMs: 500 }
    const processes = sim.nodes.map(
      node => new Process({ sim, node, environment, asleepMs: () => 0 }, options),
    )
    const { application: app } = processes[0] as Process
    const client = processes[0]?.connect(processes, immortal, () => false) as Application
    await environment.sleep(2_000)
    await Promise.all(Array.from({ length: matches }, (_, at) => app.get(Cell, `k${at}`).add(1)))
    let isDone = false
    const writers = [0, 1, 2, 3, 4].map(async group => {
      while (!isDone) await app.get(Cell, keyIn(group)).add(-1)
    })
    for (const reader of [app, client]) {
      const page = (db: Database) =>
        Promise.all([db.count(Cell, 'n', 1), db.find(Cell, 'n', 1, { limit: 5 })])
      expect(await reader.query(page)).toMatchObject([matches, { length: 5 }])
    }
    isDone = true
    await Promise.all(writers)
  })
})

/** Each round first changes the cause, and then the effect in another group. A third group is busy throughout. */
function readAcrossGroups(): Promise<void> {
  return playGroups(
    () => [Cell],
    async ({ apps, environment, sim }) => {
      const [cause, effect, from, to, busy] = [keyIn(0), keyIn(2), keyIn(1), keyIn(3), keyIn(4)] as const
      const random = sim.random.fork('test')
      let isDone = false
      const repeat = async (step: () => Promise<unknown>) => {
        while (!isDone) await step()
      }
      const check = async (app: Application) => {
        const keys = [cause, effect, from, to, busy]
        const [causes = 0, effects = 0, left = 0, right = 0] = await app.query(db =>
          Promise.all(keys.map(key => numberIn(db, key))),
        )
        expect(effects, 'an effect without its cause').toBeLessThanOrEqual(causes)
        expect(left + right, 'half of a transaction').toBe(0)
        await environment.sleep(random.between(0, 10))
      }
      const rounds = async () => {
        for (let round = 0; round < 12; round++) {
          await random.pick(apps).get(Cell, cause).add(1)
          await random.pick(apps).get(Cell, effect).add(1)
          await environment.sleep(random.between(0, 40))
          await random
            .pick(apps)
            .transaction(tx => Promise.all([tx.get(Cell, from).add(-1), tx.get(Cell, to).add(1)]))
          await environment.sleep(random.between(0, 40))
        }
        isDone = true
      }
      await Promise.all([
        rounds(),
        repeat(() => apps[4].get(Cell, busy).add(1)),
        ...apps.map(app => repeat(() => check(app))),
      ])
    },
  )
}

test(
  '[SN2, SN3] a result across groups is consistent, and one busy group does not starve it',
  readAcrossGroups,
)

test('[SN2] the test finds a result without its read points', async () => {
  const sync = vi.spyOn(Source.prototype, 'sync').mockResolvedValue()
  onTestFinished(() => sync.mockRestore())
  await expect(readAcrossGroups()).rejects.toThrow(/without its cause|half of a transaction/)
})

test('[SN3, SN8] two large counts across groups agree under steady writes to their type', () => {
  return deploy({ replicas: 3, deadlineMs: 2_000 }, async ({ members: [writer], connect, environment }) => {
    const keys = numbered('k', 2_200)
    await open(writer, keys)
    await Promise.all(keys.slice(1_100).map(key => writer.get(Account, key).add(1)))
    let isOver = false
    const repeat = async (write: (round: number) => Promise<unknown>) => {
      for (let round = 0; !isOver; round++) await write(round)
    }
    const move = (round: number) => writer.get(Account, keys[round] as string).add(1)
    const writes = Promise.all([
      ...numbered('other', 12).map(key =>
        repeat(round => writer.get(Account, key).set({ note: `${round}` })),
      ),
      repeat(round => move(round).then(() => environment.sleep(100))),
    ])
    const client = connect()
    const sum = async (db: Database) =>
      (await db.count(Account, 'balance', 1)) + (await db.count(Account, 'balance', 2))
    for (let round = 0; round < 3; round++) expect(await client.query(sum)).toBe(keys.length)
    isOver = true
    await writes
  })
})

test('[SN1] a row is not patched with a change from before its type was followed', () =>
  deploy({ actors: [Cell, Account] }, async ({ members: [app] }) => {
    const [hasRead, hasWritten] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
    const result = app.query(async db => {
      const cell = await numberIn(db, 'a')
      hasRead.resolve()
      await hasWritten.promise
      return [cell, (await db.read(Account, 'a')).state.balance]
    })
    await hasRead.promise
    // The query receives this commit because of the cell, but not the next one.
    await app.transaction(tx => Promise.all([tx.get(Cell, 'b').add(1), tx.get(Account, 'a').add(1)]))
    await app.get(Account, 'a').add(1)
    await app.get(Cell, 'a').add(1)
    await app.read(Cell, 'a')
    hasWritten.resolve()
    expect(await result).toEqual([1, 2])
  }))

/** Runs a query on a client during the writes. The changes of the first group reach that client late. */
function readWithLateChanges(
  write: (app: Application, round: number, pause: () => Promise<void>) => Promise<unknown>,
  isConsistent: (db: Database) => Promise<boolean>,
): Promise<void> {
  return deploy({ actors: [Cell], replicas: 3 }, async ({ members: [app], connect, environment, sim }) => {
    const client = connect({ actors: [Cell] })
    const random = sim.random.fork('test')
    const { request } = Tail.prototype
    const late = vi.spyOn(Tail.prototype, 'request')
    onTestFinished(() => late.mockRestore())
    late.mockImplementation(async function (this: Tail, ...args) {
      const response = await request.apply(this, args)
      if (this.group === client.wiring.groups.all[0]) await environment.sleep(40)
      return response
    })
    const pause = () => environment.sleep(random.between(0, 300))
    let [isDone, round] = [false, 1]
    await write(app, round, pause)
    const writing = (async () => {
      while (!isDone) await write(app, ++round, pause)
    })()
    for (let count = 0; count < 5 || round < 60; count++) expect(await client.query(isConsistent)).toBe(true)
    isDone = true
    await writing
  })
}

test('[SN9] a row from the leader is undone, also if its change arrives after it', () =>
  readWithLateChanges(
    (app, round) =>
      app.transaction(async tx => {
        await tx.get(Cell, keyIn(0, 'head')).add(1)
        await tx.get(Cell, keyIn(0, `${round}`)).add(1)
        await tx.get(Cell, keyIn(0, `${round - 1}`)).remove()
      }),
    async db => db.exists(Cell, keyIn(0, `${await numberIn(db, keyIn(0, 'head'))}`)),
  ))

test('[SN3] a group that has changed during the previous pass does not count as unchanged', () =>
  readWithLateChanges(
    async (app, _, pause) => {
      await app.get(Cell, keyIn(0)).add(1)
      await app.get(Cell, keyIn(2)).add(1)
      await pause()
    },
    async db => (await numberIn(db, keyIn(2))) <= (await numberIn(db, keyIn(0))),
  ))
