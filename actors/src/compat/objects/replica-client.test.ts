/** Clients of a replicated object, with promises, in virtual time: exactly the code that applications run. */
import { nodeId } from '@synod/runtime/protocol'
import { type NemesisMix, noFaults, Simulation } from '@synod/runtime/simulation'
import { expect, test } from 'vitest'
import { ReplicaClient } from './replica-client.ts'
import { replicated } from './replicated.ts'

const nodes = ['n1', 'n2', 'n3'].map(nodeId)
const counter = replicated(
  {
    commands: {
      add(store, { by }: { by: number }) {
        const count = Number(store.get('count') ?? 0) + by
        store.put('count', count)
        return count
      },
    },
    queries: { get: store => Number(store.get('count') ?? 0) },
  },
  { name: 'counter', replicas: nodes },
)

function cluster(seed: number): Simulation {
  const sim = new Simulation({ seed, nodes })
  for (const node of nodes) {
    for (const actor of counter.actors) sim.place(node, actor)
  }
  return sim
}

const each = 15

/** A client beside each node counts while faults occur, which end after a while. Each command is retried until then. */
function count(sim: Simulation, mix?: NemesisMix): Promise<number> {
  sim.nemesis(mix)
  sim.after(5_000, () => sim.heal())
  return sim.play(async app => {
    const counting = nodes.map(async node => {
      const client = new ReplicaClient(counter, app.through(node), { timeoutMs: 60_000 })
      for (let added = 0; added < each; added++) {
        await client.command('add', { by: 1 })
        await app.sleep(app.random() * 300)
      }
    })
    await Promise.all(counting)
    return new ReplicaClient(counter, app.through('n1')).query('get')
  })
}

test('[RM7, RM8] under crashes and lost messages each command is counted once', async () => {
  const struck = { crash: 0, lost: 0 }
  const deadly: NemesisMix = { ...noFaults, everyMs: 200, loss: 0.1, duplicate: 0.1, faults: ['crash'] }
  for (let seed = 0; seed < 20; seed++) {
    const sim = cluster(seed)
    expect([seed, await count(sim, seed % 2 === 0 ? deadly : undefined)]).toEqual([seed, nodes.length * each])
    struck.crash += sim.happened.of('crash')
    struck.lost += sim.happened.of('lost')
  }
  expect(struck.crash).toBeGreaterThan(10)
  expect(struck.lost).toBeGreaterThan(100)
})

test('the same seed gives the same history, clients included', async () => {
  const traces = []
  for (const seed of [7, 7, 8]) {
    const sim = cluster(seed)
    await count(sim)
    traces.push(sim.trace.hash)
  }
  expect(traces[1]).toBe(traces[0])
  expect(traces[2]).not.toBe(traces[0])
})
