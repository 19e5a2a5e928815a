/** Simulated members whose wall clock a test can move. */
import { epochMs, type Application as Outside, Simulation } from '@synod/runtime/simulation'
import type { Application } from '../../application/application.ts'
import { immortal, nodesFor, Process, type ProcessOptions } from '../../hosts/simulation/process.ts'
import { Ledger, Plan, plans } from './plans.fixture.ts'

function cluster(sim: Simulation, environment: Outside, code: Partial<ProcessOptions>) {
  let aheadMs = epochMs
  const log: string[] = []
  const wallMs = () => aheadMs + environment.nowMs()
  const options = { ...plans, logger: (_: string, line: string) => void log.push(line), ...code }
  const processes = sim.nodes.map(
    node => new Process({ sim, node, environment, wallMs, asleepMs: () => 0 }, options),
  )
  const app = processes[0]?.application as Application
  /** Moves all wall clocks, and then lets virtual time pass. */
  const jump = (ms: number, thenMs = 1_500) => {
    aheadMs += ms
    for (const node of sim.nodes) sim.setClock(node, sim.wallMs(node) + ms - epochMs - sim.now)
    return environment.sleep(thenMs)
  }
  const fired = async (key = 'a') => (await app.read(Plan, key)).state.fired
  return {
    sim,
    processes,
    app,
    log,
    wallMs,
    jump,
    fired,
    connect: (own: Partial<ProcessOptions>) =>
      (processes[0] as Process).connect(processes, immortal, () => false, own),
    plan: app.get(Plan, 'a'),
    ledger: app.get(Ledger, 'a'),
  }
}

export function play(
  program: (world: ReturnType<typeof cluster>) => Promise<void>,
  code: Partial<ProcessOptions> = {},
  seed = 1,
) {
  const sim = new Simulation({ seed, nodes: nodesFor(code.replicas) })
  return sim.play(environment => program(cluster(sim, environment, code)))
}
