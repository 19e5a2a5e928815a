/** A simulated application without faults, whose code can be replaced, and a payment saga for it. */
import { Simulation } from '@synod/runtime/simulation'
import type { Application } from '../../application/application.ts'
import { actor } from '../../data/model/actors/definition.ts'
import { immortal, nodesFor, Process, type ProcessOptions } from '../../hosts/simulation/process.ts'
import { type Saga, type Step, type StepContext, type Steps, saga } from '../journal/definition.ts'
import type { SagaStatus } from '../journal/status.ts'

export const Ledger = actor({
  type: 'ledgers',
  state: () => ({ entries: [] as string[] }),
  on: {
    append: (ledger, entry: string) => void ledger.entries.push(entry),
    read: ledger => ledger.entries,
  },
})

/** A change that appends to the ledger with the saga's key. */
export const append = (entry: string): Step => ({ change: (tx, _, key) => tx.get(Ledger, key).append(entry) })

export const hang = (): Promise<never> => new Promise(() => {})

export const untilAborted = (_: unknown, _key: string, { signal }: StepContext): Promise<never> =>
  new Promise((_resolve, reject) => signal.addEventListener('abort', () => reject(signal.reason)))

export class Service {
  readonly logs: string[] = []
  readonly reports: SagaStatus[] = []
  apps: Application[] = []
  /** The option of the sagas that are deployed from now on. */
  exclusiveAttempts = true
  onFailure = (status: SagaStatus): unknown => this.reports.push(status)
  readonly #processes: readonly Process[]
  readonly sleep: (ms: number) => Promise<void>
  readonly nowMs: () => number
  /** The applications that receive no timers or responses, until their promise resolves. */
  readonly #pauses = new Map<Application, Promise<void>>()
  readonly #sagas = new Map<Application, Saga>()

  constructor(processes: readonly Process[], clock: Pick<Service, 'sleep' | 'nowMs'>) {
    this.#processes = processes
    this.sleep = ms => clock.sleep(ms)
    this.nowMs = () => clock.nowMs()
  }

  /** Kills the application in every process, and starts it with these steps for the saga `orders`. */
  deploy(steps: Steps | ((process: number) => Steps | undefined)): void {
    for (const at of this.#processes.keys()) this.restart(at, typeof steps === 'function' ? steps(at) : steps)
  }

  restart(at: number, steps: Steps | undefined, hasOnFailure = true): void {
    if (this.apps[at] !== undefined) this.pause(at, hang())
    const onFailure = hasOnFailure ? this.onFailure : undefined
    const { exclusiveAttempts } = this
    const order =
      steps && (saga({ type: 'orders', steps: steps as never, onFailure, exclusiveAttempts }) as Saga)
    let app: Application | undefined
    const gate = async () => app && this.#pauses.get(app)
    const hears = <T>(promise: Promise<T>) => promise.finally(gate)
    app = (this.#processes[at] as Process).startApplication(
      { hears, sending: send => hears(gate().then(send)) },
      { runs: order ? [order] : [], logger: (_, message) => void this.logs.push(message) },
    )
    this.apps[at] = app
    if (order) this.#sagas.set(app, order)
  }

  /** Connects a client with the saga of the first process, and returns its number for `at`. */
  connect(): number {
    const order = this.saga()
    const client = (this.#processes[0] as Process).connect(this.#processes, immortal, () => false, {
      runs: [order],
    })
    this.#sagas.set(client, order)
    return this.apps.push(client) - 1
  }

  pause(at: number, until: Promise<void>): void {
    this.#pauses.set(this.app(at), until)
  }

  app(at = 0): Application {
    return this.apps[at] as Application
  }

  get leader(): number {
    return this.#processes.findIndex(({ leads }) => leads)
  }

  /** Resolves to the results or to the error. */
  run(key = 'a', { at = 0, args = {}, ...options }: RunSettings = {}): Promise<Record<string, unknown>> {
    const app = this.app(at)
    return app.run(this.#sagas.get(app) as Saga, key, args as never, options).catch(error => error)
  }

  saga(at = 0): Saga {
    return this.#sagas.get(this.app(at)) as Saga
  }

  async status(key = 'a', at = 0): Promise<SagaStatus | undefined> {
    return this.app(at).sagas.status({ type: 'orders' }, key)
  }

  command(name: 'cancel' | 'retry' | 'skip', key = 'a', at = 1): Promise<SagaStatus> {
    return this.app(at).sagas[name]({ type: 'orders' }, key)
  }

  ledger(key = 'a', at = 0): Promise<string[]> {
    return this.app(at).get(Ledger, key).read()
  }

  async until(condition: () => unknown): Promise<void> {
    const deadlineMs = this.nowMs() + 300_000
    while (!(await condition())) {
      if (this.nowMs() > deadlineMs) throw new Error(`never true: ${condition}\n${this.logs.join('\n')}`)
      await this.sleep(100)
    }
  }

  async reaches(state: SagaStatus['state'], key = 'a'): Promise<void> {
    await this.until(async () => (await this.status(key))?.state === state)
  }
}

interface RunSettings {
  readonly at?: number
  readonly args?: object
  readonly delayMs?: number
  readonly withinMs?: number
}

export function withService(
  program: (service: Service) => Promise<void>,
  options: Partial<ProcessOptions> = {},
): Promise<void> {
  const sim = new Simulation({ seed: 1, nodes: nodesFor(options.replicas) })
  return sim.play(
    environment => {
      const processes = sim.nodes.map(
        node =>
          new Process({ sim, node, environment, asleepMs: () => 0 }, { actors: [Ledger], ...options }, false),
      )
      return program(new Service(processes, environment))
    },
    { maxMs: 3_600_000 },
  )
}
