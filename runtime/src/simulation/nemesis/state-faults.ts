/** Faults of state files that lose no committed data, and memory budgets that make small workloads exceed the cache. */
import type { Random } from '../random.ts'
import type { Simulation } from '../simulation.ts'
import type { StateFailure } from '../state-disk.ts'
import type { Fault, Field } from './field.ts'
import { takeDown } from './node-faults.ts'

export const stateFaults = {
  lateCheckpoint: field => {
    const node = field.node()
    field.sim.slowStateFiles(node, field.random.pick([20, 100, 1000]))
    field.later(field.lasting(), () => field.sim.slowStateFiles(node, 0))
  },
  readError: field => fail(field, 'read error'),
  writeError: field => fail(field, 'write error'),
  crashAtCheckpoint: field => fail(field, field.random.pick(['crash before commit', 'crash after commit'])),
  closeSnapshots: ({ sim }) => {
    for (const node of sim.nodes) sim.closeSnapshots(node)
  },
} satisfies Record<string, Fault>

export type StateFaultKind = keyof typeof stateFaults
export const stateFaultKinds = Object.keys(stateFaults) as readonly StateFaultKind[]

export function drawStateFaults(random: Random): StateFaultKind[] {
  const density = random.pick([0, 0.4, 0.75])
  return stateFaultKinds.filter(() => random.chance(density))
}

/** Budgets differ between nodes, so a result that depends on the cache makes replicas diverge. */
export function drawStateBudgets(sim: Simulation, random: Random): void {
  if (random.chance(0.25)) return
  for (const node of sim.nodes) {
    sim.setStateBudget(node, {
      cacheBytes: random.pick([0, 500, 5_000]),
      dirtyBytes: random.pick([2_000, 10_000, 100_000]),
    })
  }
}

function fail(field: Field, failure: StateFailure): void {
  takeDown(field, node => field.sim.failStateFile(node, failure))
}
