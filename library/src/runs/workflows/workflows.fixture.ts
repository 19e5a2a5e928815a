/** A simulated cluster without faults, whose processes can be killed, paused, and given other workflows. */
import { Simulation } from '@synod/runtime/simulation'
import { onTestFinished } from 'vitest'
import type { Application } from '../../application/application.ts'
import { immortal, nodesFor, Process, type ProcessOptions } from '../../hosts/simulation/process.ts'
import type { StepContext } from '../journal/definition.ts'
import { Impossible } from '../journal/errors.ts'
import type { SagaStatus } from '../journal/status.ts'
import { FallibleWorker } from '../worker/fallible-worker.fixture.ts'
import { hang, Ledger, untilAborted } from '../worker/sagas.fixture.ts'
import { type Workflow, type WorkflowContext, workflow } from './model/definition.ts'

type Definition = NonNullable<ProcessOptions['runs']>[number]
type Clock = Pick<Cluster, 'sleep' | 'nowMs' | 'random'>

export const flows = { type: 'flows' } as const

export function flow<Args extends object, Result>(
  run: (ctx: WorkflowContext, args: Args) => Promise<Result>,
  version = 1,
): Workflow<Args, Result> {
  return workflow({ ...flows, version, run })
}

/** Appends to the ledger with the run's key. The compensation appends the entry with a minus sign. */
export function book(ctx: WorkflowContext, entry: string): Promise<void> {
  return ctx.transaction('book', tx => tx.get(Ledger, ctx.key).append(entry), {
    undo: tx => tx.get(Ledger, ctx.key).append(`-${entry}`),
  })
}

export const range = (length: number): number[] => Array.from({ length }, (_, at) => at)
export const aborted = (context: StepContext): Promise<never> => untilAborted(undefined, '', context)
export const decline = (): Promise<never> => Promise.reject(new Impossible('declined'))
export const loseResponse = (): Promise<never> => Promise.reject(new Error('the response was lost'))

export async function collect<Value>(source: AsyncIterable<Value>): Promise<Value[]> {
  const values: Value[] = []
  for await (const value of source) values.push(value)
  return values
}

/** Until the end of the test. */
export function overrideLimits<Limits extends object>(
  limits: Limits,
  values: { [Name in keyof Limits]?: number },
): void {
  const original = { ...limits }
  Object.assign(limits, values)
  onTestFinished(() => void Object.assign(limits, original))
}

/** Methods that take a key refer to the first definition of the latest deployment. */
export class Cluster {
  readonly logs: string[] = []
  readonly members: Application[] = []
  readonly sleep: (ms: number) => Promise<void>
  readonly nowMs: () => number
  readonly random: () => number
  readonly isolate: (nodes: Simulation['nodes']) => void
  readonly #processes: readonly Process[]
  readonly #pauses = new Map<Application, Promise<void>>()
  #definitions: readonly Definition[] = []

  constructor(processes: readonly Process[], clock: Clock, sim: Simulation) {
    this.isolate = nodes =>
      sim.partition(
        nodes,
        sim.nodes.filter(node => !nodes.includes(node)),
      )
    this.#processes = processes
    this.sleep = ms => clock.sleep(ms)
    this.nowMs = () => clock.nowMs()
    this.random = () => clock.random()
  }

  /** The member that leads the first group. */
  get app(): Application {
    return this.members[this.#processes.findIndex(({ replicas }) => replicas[0]?.leads)] as Application
  }

  get follower(): Application {
    return this.members.find(member => member !== this.app) as Application
  }

  get activeWorkers(): number {
    return this.members.reduce((sum, { wiring }) => sum + wiring.engine.activeCount, 0)
  }

  get #main(): Definition {
    return this.#definitions[0] as Definition
  }

  /** Kills the application of every member, and starts it with this code. */
  deploy(...definitions: Definition[]): void {
    this.#definitions = definitions
    this.restart()
  }

  restart(options: Partial<ProcessOptions> = {}): void {
    for (const member of this.members) this.pause(member, hang())
    for (const [at, process] of this.#processes.entries()) {
      let app: Application | undefined
      const gate = async (): Promise<void> => app && this.#pauses.get(app)
      const hears = <Value>(promise: Promise<Value>): Promise<Value> => promise.finally(gate)
      app = process.startApplication(
        { hears, sending: send => hears(gate().then(send)) },
        { ...this.#code, ...options },
      )
      this.members[at] = app
    }
  }

  connect(
    options: Partial<ProcessOptions> = {},
    losesResponse = (): boolean => false,
    life = immortal,
  ): Application {
    return (this.#processes[0] as Process).connect(this.#processes, life, losesResponse, {
      ...this.#code,
      ...options,
    })
  }

  /** Connects a worker that can block or crash. */
  startWorker(options: Partial<ProcessOptions> = {}): FallibleWorker {
    return new FallibleWorker(this, life =>
      (this.#processes[0] as Process).connect(this.#processes, life, () => false, {
        ...this.#code,
        ...options,
      }),
    )
  }

  get #code(): Partial<ProcessOptions> {
    return { runs: this.#definitions, logger: (_, message) => void this.logs.push(message) }
  }

  /** The member receives no timers or responses meanwhile. */
  pause(member: Application, until: Promise<void>): void {
    this.#pauses.set(member, until)
  }

  /** Resolves to the result or to the error. */
  run(key = 'a', args: object = {}, app = this.app): Promise<unknown> {
    return app.run(this.#main, key, args as never).catch((error: unknown) => error)
  }

  start(key = 'a', args: object = {}, app = this.app): Promise<void> {
    return app.transaction(tx => tx.run(this.#main, key, args as never))
  }

  signal(
    name: string,
    value: unknown = true,
    { key = 'a', ...options }: { key?: string; id?: string } = {},
  ): Promise<string> {
    return this.app.transaction(tx => tx.signal(this.#main as Workflow, key, name, value, options))
  }

  status(key = 'a'): Promise<SagaStatus | undefined> {
    return this.app.sagas.status(this.#main, key)
  }

  ledger(key = 'a'): Promise<string[]> {
    return this.app.get(Ledger, key).read()
  }

  async until(condition: () => unknown): Promise<void> {
    const deadlineMs = this.nowMs() + 30_000
    while (!(await condition())) {
      if (this.nowMs() > deadlineMs) throw new Error(`never true: ${condition}\n${this.logs.join('\n')}`)
      await this.sleep(50)
    }
  }

  /** Also waits until no member works on a run, so that a failure has been reported. */
  async settles(state: SagaStatus['state'], key = 'a'): Promise<SagaStatus> {
    await this.until(async () => (await this.status(key))?.state === state && this.activeWorkers === 0)
    return (await this.status(key)) as SagaStatus
  }
}

export function withCluster(
  program: (cluster: Cluster) => Promise<void>,
  options: Partial<ProcessOptions> = {},
  seed = 1,
): Promise<void> {
  const sim = new Simulation({ seed, nodes: nodesFor(options.replicas) })
  const settings = { actors: [Ledger], leaseMs: 1_000, verifiesReplay: false, ...options }
  return sim.play(
    async environment => {
      const processes = sim.nodes.map(
        node => new Process({ sim, node, environment, asleepMs: () => 0 }, settings, false),
      )
      const cluster = new Cluster(processes, environment, sim)
      await cluster.until(() => processes.some(({ replicas }) => replicas[0]?.leads))
      await program(cluster)
    },
    { maxMs: 90_000 },
  )
}
