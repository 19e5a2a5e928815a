/** The processes of an application in virtual time, with faults, and a user's program that calls their actors. */
import {
  drawStateBudgets,
  type Application as Outside,
  type Recording,
  Simulation,
} from '@synod/runtime/simulation'
import type { App } from '../../application/application.ts'
import { anyProcess } from './any-process.ts'
import { type BackgroundError, BackgroundErrors } from './background-errors.ts'
import { Caller } from './caller.ts'
import { immortal, nodesFor, Process, type ProcessOptions } from './process.ts'
import { Program } from './program.ts'
import { type Mortal, StepFaults } from './step-faults.ts'
import { Storms } from './storms.ts'
import { within, withVirtualGlobals } from './virtual-globals.ts'

export interface ClusterOptions extends ProcessOptions {
  readonly seed: number
  readonly recording: Recording | undefined
  readonly faults?: boolean | undefined
  readonly callers?: number | undefined
  /** [AP141] Calling `fail` ends the run. */
  readonly onBackgroundError?: (error: BackgroundError, fail: (reason: Error) => void) => void
}

/** What a user gives to `simulate`. With callers, the result is a list. */
export interface Programs {
  program(app: App, caller: number): Promise<unknown>
  afterwards(app: App, result: unknown): Promise<unknown>
}

/** Of the responses to clients. */
const responseLossRate = 0.02

/** Runs `program` under faults, and then `afterwards` without. Throws an error that names the seed. */
export async function playSeed(
  { seed, recording, callers, faults = true, onBackgroundError, ...options }: ClusterOptions,
  { program, afterwards }: Programs,
): Promise<void> {
  const nodes = faults || options.replicas !== undefined ? nodesFor(options.replicas) : ['n1']
  const sim = new Simulation({ seed, nodes, ...(recording && { recording }) })
  if (faults) drawStateBudgets(sim, sim.random.fork('budgets'))
  const play = async (environment: Outside) => {
    const user = new Program(environment)
    const storms = new Storms(sim, environment.beside('storms'), user, faults)
    const asleepMs = () => storms.asleepMs
    const stepFaults =
      faults && options.runs ? new StepFaults(options.runs, user, sim.random.fork('steps')) : undefined
    const errors =
      onBackgroundError &&
      new BackgroundErrors(options.runs ?? [], faults, error => onBackgroundError(error, user.failed))
    const { clients } = options
    const ofMembers = clients === undefined ? options : { ...options, worker: false }
    // The steps of runs see the world of the program, too.
    const processes = await within(user, async () =>
      sim.nodes.map(
        node =>
          new Process(
            { sim, node, environment: environment.beside(node), asleepMs, stepFaults, errors },
            ofMembers,
          ),
      ),
    )
    let hasFaults = faults
    const losesResponse = (): boolean => hasFaults && user.random() < responseLossRate
    const connect = (life: Mortal) => ({
      application: (processes[0] as Process).connect(processes, life, losesResponse),
      isUp: true,
    })
    const used =
      clients === undefined
        ? processes
        : await within(user, async () => Array.from({ length: clients }, () => connect(immortal)))
    const replicas = processes.flatMap(process => process.replicas)
    const app = anyProcess(used, user, sim.random.fork('processes'), replicas, losesResponse)
    const isAlone = nodes.length === 1 && clients === undefined
    const running = isAlone ? storms.runAlone(processes[0] as Process) : storms.run(processes)
    running.catch(user.failed)
    const random = sim.random.fork('callers')
    const call = (_: unknown, number: number) => {
      const caller = new Caller(user, random.fork(`${number}`), faults)
      const process = random.pick(processes)
      const run = () => {
        const joined =
          clients === undefined ? { application: process.joinedBy(caller), isUp: true } : connect(caller)
        const own = anyProcess([joined], caller, random, replicas, losesResponse)
        return program(own, number)
      }
      return within(caller, () => Promise.race([run(), caller.ended]))
    }
    const all = async () => {
      const declared = used[0]?.application.wiring.feeds.declared
      if (declared !== undefined) await user.calling(declared)
      const result = await (callers === undefined
        ? program(app, 0)
        : Promise.all(Array.from({ length: callers }, call)))
      // Repairing starts the nodes that are down, so their first start must have happened.
      if (sim.now === 0) await user.sleep(0)
      stepFaults?.end()
      storms.end()
      hasFaults = false
      await afterwards(app, result)
    }
    await Promise.race([within(user, all), user.failure])
  }
  await withVirtualGlobals(() => sim.play(play, { maxMs: Number.POSITIVE_INFINITY }))
}
