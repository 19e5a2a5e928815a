/** Single reads beside transfers that never pause. Each moves money, counter units and a token between two accounts. */

import { Unavailable } from '@synod/cluster/client/errors.ts'
import { Simulation } from '@synod/runtime/simulation'
import { afterEach, expect, test, vi } from 'vitest'
import type { Application } from '../../application/application.ts'
import { immortal, nodesFor, Process } from '../../hosts/simulation/process.ts'
import { actor, counter, range } from '../../index.ts'
import { ReadPoints } from '../groups/read-points.ts'
import { Store } from '../store/store.ts'
import { Account, deploy, numbered, open, transfer } from './deployments.fixture.ts'

afterEach(() => void vi.restoreAllMocks())

const Purse = actor({
  type: 'purses',
  alwaysStore: true,
  state: () => ({ credit: 0, tokens: 0, units: counter(0, { min: -1e9 }) }),
  index: { credit: ['credit'], tokens: ({ tokens }) => tokens % 2 === 0 },
  on: {
    add(purse, by: number) {
      purse.credit += by
      purse.units.add(by)
    },
  },
})
const Token = actor({ type: 'tokens', state: () => ({ isHere: false }), index: { here: ['isHere'] } })

const keys = numbered('p', 8)
const tenantKeys = numbered('t/', 3)
const testSeed = Number(process.env.SYNOD_TEST_SEED || 1)
const sum = (numbers: readonly number[]): number => numbers.reduce((total, one) => total + one, 0)
const credit = (page: readonly { state: { credit: number } }[]): number =>
  sum(page.map(one => one.state.credit))
const units = (page: readonly { state: { units: number } }[]): number => sum(page.map(one => one.state.units))
const writers = 4

/** Each returns 0 in every snapshot. */
const reads: Record<string, (app: Application) => Promise<number>> = {
  list: async app => credit(await app.list(Purse, '')),
  find: async app => credit(await app.find(Purse, 'credit', range({}))),
  findValue: async app => credit(await app.find(Purse, 'tokens', true, { maxAgeMs: 0 })),
  counters: async app => units(await app.list(Purse, '', { counters: true })),
  async tenantCounters(app) {
    const page = await app.list(Purse, 't/', { counters: true, offset: 1 })
    return sum(page.map(({ state }) => Math.abs(state.credit - state.units)))
  },
  aggregate: async app =>
    (await app.aggregate(Purse, 'credit', range({}), { of: ['credit'] }))[0]?.credit?.sum ?? -1,
  countKeys: async app => (await app.count(Token)) - writers,
  countEntries: async app => (await app.count(Token, 'here', [true])) - writers,
  offset: async app => (await app.list(Token, '', { offset: 1 })).length + 1 - writers,
}

function run(seed: number, replicas: number | undefined, hasFaults: boolean): Promise<void> {
  const sim = new Simulation({ seed, nodes: nodesFor(replicas) })
  const random = sim.random.fork('test')
  return sim.play(async environment => {
    const options = { actors: [Purse, Token], replicas }
    const processes = sim.nodes.map(
      node => new Process({ sim, node, environment, asleepMs: () => 0 }, options),
    )
    const client = (processes[0] as Process).connect(processes, immortal, () => false)
    const apps = [...processes.map(({ application }) => application), client]
    const all = [...keys, ...tenantKeys]
    await client.transaction(async tx => {
      for (const key of all) await tx.get(Purse, key).add(0)
      for (let writer = 0; writer < writers; writer++)
        await tx.get(Token, `${writer}-0`).create({ isHere: true })
    })
    let isDone = false
    let transfers = 0
    const write = async (writer: number): Promise<void> => {
      for (let count = 0; !isDone; count++, transfers++) {
        const [from, to, amount] = [random.pick(all), random.pick(all), random.pick([1, 7, 50])]
        await random.pick(apps).transaction(async tx => {
          await tx.get(Purse, from).add(-amount)
          await tx.get(Purse, to).add(amount)
          await tx.get(Token, `${writer}-${count}`).delete()
          await tx.get(Token, `${writer}-${count + 1}`).create({ isHere: true })
        })
      }
    }
    // The replicas of this node lag, and its groups lose their leaders and locks.
    const isolate = async (): Promise<void> => {
      while (hasFaults && !isDone) {
        const node = random.pick(sim.nodes)
        sim.partition(
          [node],
          sim.nodes.filter(other => other !== node),
        )
        await environment.sleep(random.between(50, 1_500))
        sim.heal()
        await environment.sleep(random.between(200, 1_000))
      }
    }
    const read = async (app: Application): Promise<void> => {
      // The test ends only if the writers make progress too.
      do {
        for (const [name, total] of random.shuffle(Object.entries(reads)))
          expect(await total(app), `${name} on process ${apps.indexOf(app)}`).toBe(0)
      } while (transfers < 5 * writers)
    }
    const background = Promise.all([isolate(), ...Array.from({ length: writers }, (_, at) => write(at))])
    await Promise.all([client, random.pick(apps), random.pick(apps)].map(read)).finally(() => {
      isDone = true
      return background
    })
  })
}

test.each<[number | undefined, boolean]>([
  [3, false],
  [3, true],
  [undefined, true],
])(
  '[OQ60] [OQ62] each read is a snapshot, and ends during steady writes (replicas: %s, faults: %s)',
  async (replicas, hasFaults) => {
    await run(testSeed, replicas, hasFaults)
  },
)

test('[OQ61] the test finds a read that is not validated', async () => {
  const { targets } = ReadPoints.prototype
  vi.spyOn(ReadPoints.prototype, 'targets').mockImplementation(async function (this: ReadPoints, ...args) {
    return (await targets.apply(this, args)).map(target => ({ ...target, changedAt: 0 }))
  })
  await expect(run(1, 3, false)).rejects.toThrow(/on process \d: expected/)
})

test('[OQ63] a read whose locks are lost is repeated', async () => {
  const { commitAlone } = Store.prototype
  let lost = 0
  vi.spyOn(Store.prototype, 'commitAlone').mockImplementation(function (this: Store, operations, ...rest) {
    const isLost =
      (operations[0]?.hold?.ms ?? 0) > 0 &&
      operations.every(({ key }) => key.endsWith('~')) &&
      lost++ % 2 === 0
    return isLost ? Promise.resolve([]) : commitAlone.call(this, operations, ...rest)
  })
  await run(1, 3, false)
  expect(lost).toBeGreaterThan(5)
})

test('[OQ61] a read takes no locks while only one group, or only other rows, keep changing', () =>
  deploy({ replicas: 3 }, async ({ members: [writer, reader], connect }) => {
    await open(writer, [...keys, ...tenantKeys, ...numbered('z', 20)])
    await writer.transaction(tx => Promise.all(keys.map(key => tx.get(Account, key).add(4))))
    let isDone = false
    const repeat = async (from: string, to: string): Promise<void> => {
      while (!isDone) await transfer(writer, from, to).then(() => transfer(writer, to, from))
    }
    const writes = Promise.all([
      repeat('t/1000', 't/1001'),
      repeat('z1000', 'z1001'),
      repeat('z1002', 'z1003'),
    ])
    const commits = vi.spyOn(Store.prototype, 'commitAlone')
    for (const app of [reader, connect()]) {
      const page = await app.list(Account, '', { until: 'u' })
      expect(sum(page.map(({ state }) => state.balance))).toBe(5 * keys.length + tenantKeys.length)
      expect(await app.find(Account, 'balance', 5)).toHaveLength(keys.length)
    }
    expect(
      commits.mock.calls.filter(([[first]]) => first?.hold !== undefined && first.key.endsWith('~')),
    ).toEqual([])
    isDone = true
    await writes
  }))

test('[OQ62] a read that finds no snapshot throws at its deadline', () =>
  deploy({ replicas: 3, deadlineMs: 2_000 }, async ({ members: [app] }) => {
    await open(app, keys)
    const { targets } = ReadPoints.prototype
    vi.spyOn(ReadPoints.prototype, 'targets').mockImplementation(async function (this: ReadPoints, ...args) {
      await app.transaction(tx => Promise.all(keys.map(key => tx.get(Account, key).add(1))))
      return targets.apply(this, args)
    })
    const { committer } = Store.prototype
    vi.spyOn(Store.prototype, 'committer').mockImplementation(function (this: Store, ...args) {
      return { ...committer.apply(this, args), hold: async () => undefined }
    })
    const error = await app.list(Account, '').catch((thrown: unknown) => thrown)
    expect(error).toBeInstanceOf(Unavailable)
    expect((error as Error).message).toMatch(/no snapshot of accounts was found in time/)
  }))
