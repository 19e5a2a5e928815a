/** Queries on every kind of process, while leaders are deposed and disks are lost. */

import { IndefiniteError, Unavailable } from '@synod/cluster/client/errors.ts'
import { Simulation } from '@synod/runtime/simulation'
import { expect, onTestFinished, test, vi } from 'vitest'
import type { Application } from '../../application/application.ts'
import { loseDisk } from '../../hosts/simulation/lost-disk.ts'
import { immortal, nodesFor, Process } from '../../hosts/simulation/process.ts'
import { actor, collection, range } from '../../index.ts'
import { Barriers } from '../groups/barriers.ts'

const Meter = actor({
  type: 'meters',
  state: () => ({ n: 0, log: collection<number>() }),
  index: { n: ({ n }) => n },
  on: {
    add(meter) {
      meter.log.append(++meter.n)
      return meter.n
    },
    value: ({ n }) => n,
  },
})
const keys = ['00000000~a', '80000000~b']
const faultMs = 12_000
const testSeed = Number(process.env.SYNOD_TEST_SEED || 1)

/** Each returns a value that the meter has had. `floor` is the lowest that it may be. */
const queries: Record<string, (app: Application, key: string, floor: number) => Promise<number>> = {
  find: async (app, key) =>
    (await app.find(Meter, 'n', range({ gte: 0 }))).find(one => one.key === key)?.state.n ?? 0,
  list: async (app, key) => (await app.list(Meter, '')).find(one => one.key === key)?.state.n ?? 0,
  count: async (app, _, floor) => ((await app.count(Meter, 'n', range({ lt: floor }))) === 0 ? floor : -1),
  entries: async (app, key) =>
    (await app.entries(Meter, key, 'log', { reverse: true, limit: 1 })).entries[0]?.value ?? 0,
  query: (app, key) => app.query(async db => (await db.read(Meter, key)).state.n),
  transaction: (app, key) => app.transaction(tx => tx.get(Meter, key).value()),
}

function run(seed: number, replicas: number | undefined): Promise<void> {
  const sim = new Simulation({ seed, nodes: nodesFor(replicas) })
  const random = sim.random.fork('test')
  return sim.play(async environment => {
    const options = { actors: [Meter], replicas, deadlineMs: 3_000 }
    const processes = sim.nodes.map(
      node => new Process({ sim, node, environment, asleepMs: () => 0 }, options),
    )
    const client = (processes[0] as Process).connect(processes, immortal, () => false)
    const apps = [...processes.map(({ application }) => application), client]
    // Both meters change together, so a value that was acknowledged or read is the floor of both.
    let floor = 0
    const served = new Set<string>()
    const write = async (app: Application) => {
      const values = await app.transaction(tx => Promise.all(keys.map(key => tx.get(Meter, key).add())))
      floor = Math.max(floor, ...values)
    }
    const read = async (app: Application, name = random.pick(Object.keys(queries))) => {
      const before = floor
      const value = await queries[name]?.(app, random.pick(keys), before)
      expect(value, `${name} on process ${apps.indexOf(app)}`).toBeGreaterThanOrEqual(before)
      floor = Math.max(floor, value ?? 0)
      served.add(name)
    }
    const repeat = async (step: () => Promise<void>, maxPauseMs: number) => {
      while (sim.now < faultMs) {
        await step().catch((error: unknown) => {
          if (!(error instanceof Unavailable || error instanceof IndefiniteError)) throw error
        })
        await environment.sleep(random.between(0, maxPauseMs))
      }
    }
    const fault = async () => {
      const leader = random.pick(processes.filter(({ leads }) => leads).concat(random.pick(processes))).node
      if (!(random.chance(0.3) && loseDisk(sim, random, processes)))
        sim.partition(
          [leader],
          sim.nodes.filter(node => node !== leader),
        )
      await environment.sleep(random.between(500, 2_500))
      sim.heal()
    }
    await write(client)
    await Promise.all([
      repeat(fault, 1_000),
      ...[0, 1].map(() => repeat(() => write(random.pick(apps)), 200)),
      ...apps.map(app => repeat(() => read(app), 200)),
    ])
    expect([...served].sort()).toEqual(Object.keys(queries).sort())
    await environment.sleep(5_000)
    for (const app of apps) for (const name of Object.keys(queries)) await read(app, name)
  })
}

test.each([undefined, 3])('[OQ20] queries are linearizable with replicas: %s', async replicas => {
  for (const offset of [0, 1]) await run(2 * testSeed + offset, replicas)
})

test('[OQ20] the test finds a query that passes no barrier', async () => {
  const pass = vi.spyOn(Barriers.prototype, 'pass').mockResolvedValue(0)
  onTestFinished(() => pass.mockRestore())
  await expect(run(1, undefined)).rejects.toThrow(/on process \d.*to be greater than or equal/)
})
