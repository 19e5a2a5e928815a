/** An application's way to its actors through several processes: each call goes through one that is up. */

import type { ReadOptions } from '@synod/cluster/client/read-options.ts'
import type { Random } from '@synod/runtime/simulation'
import type { App } from '../../application/application.ts'
import { feedMethods } from '../../data/feeds/control.ts'
import type { Actor, IndexOf, Methods, Ref, StateOf, ValueOf } from '../../data/model/actors/definition.ts'
import { refTo } from '../../data/model/actors/ref.ts'
import type { Aggregate } from '../../data/model/aggregates.ts'
import type { CallOptions } from '../../data/model/function-names.ts'
import type { IndexRange } from '../../data/model/indexes/range.ts'
import type {
  FilterOptions,
  FoundState,
  ListedState,
  Listing,
  ListOptionsWith,
  ReadResult,
} from '../../data/model/reads.ts'
import type { Transaction } from '../../data/model/transaction.ts'
import type { Replica } from '../../data/replica/replicas.ts'
import { constraintMethods } from '../../data/transactions/constraint-control.ts'
import type { Update, WatchOptionsWith } from '../../data/watch/update.ts'
import type { LiveHost } from '../../live/serve.ts'
import { runHandle } from '../../runs/jobs/handle.ts'
import { queueMethods } from '../../runs/jobs/queue-control.ts'
import { scheduleMethods } from '../../runs/jobs/schedules.ts'
import type { ResultsOf, RunInput, Saga, Steps } from '../../runs/journal/definition.ts'
import { controlMethods } from '../../runs/worker/control.ts'
import type { Process } from './process.ts'
import type { Program } from './program.ts'
import { hasStoredOutcome } from './queued-work.ts'

/** The program that calls. */
type Calling = Pick<Program, 'calling' | 'watching' | 'sleep'>

export class AnyProcess implements App, LiveHost {
  readonly #losesMessage: () => boolean
  readonly #processes: readonly Pick<Process, 'application' | 'isUp'>[]
  readonly #program: Calling
  readonly #random: Random
  readonly #replicas: readonly Replica[]
  /** The number of unsettled calls of `run` and `result` in each application. */
  readonly #awaited = new Map<Process['application'], number>()
  readonly entries: App['entries'] = (...args) =>
    this.#program.calling(this.#one().application.entries(...args))
  readonly exists: App['exists'] = (...args) => this.#program.calling(this.#one().application.exists(...args))
  readonly query: App['query'] = (body, options) =>
    this.#program.calling(this.#one().application.query(body, options))
  readonly search: App['search'] = (...args) => this.#program.calling(this.#one().application.search(...args))
  readonly prepareSearch: App['prepareSearch'] = (...args) =>
    this.#program.calling(this.#one().application.prepareSearch(...args))
  readonly check: App['check'] = options => this.#program.calling(this.#one().application.check(options))
  readonly migrate: App['migrate'] = options =>
    this.#program.calling(this.#one().application.migrate(options))
  readonly sagas: App['sagas'] = this.#control('sagas', controlMethods)
  readonly queues: App['queues'] = this.#control('queues', queueMethods)
  readonly schedules: App['schedules'] = this.#control('schedules', scheduleMethods)
  readonly constraints: App['constraints'] = this.#control('constraints', constraintMethods)
  readonly feeds: App['feeds'] = this.#control('feeds', feedMethods)
  readonly start: App['start'] = async (type, ...input) =>
    this.handle(type, (await this.#program.calling(this.#one().application.start(type, ...input))).key)
  readonly startMany: App['startMany'] = async (type, ...rest) =>
    (await this.#program.calling(this.#one().application.startMany(type, ...rest))).map(({ key }) =>
      this.handle(type, key),
    )
  /** It is bound to no process, so it outlasts a crash of the one that started its run. */
  readonly handle: App['handle'] = (definition, key) =>
    runHandle({ type: definition.type, key }, this.sagas, () =>
      this.#outcome(definition, key, app => app.handle(definition, key).result()),
    )
  readonly stream: App['stream'] = (...args) => {
    const values = this.#one().application.stream<never>(...args)
    const { next } = values
    return Object.assign(values, { next: () => this.#program.watching(next.call(values)) })
  }

  constructor(
    processes: readonly Pick<Process, 'application' | 'isUp'>[],
    program: Calling,
    random: Random,
    replicas: readonly Replica[],
    losesMessage: () => boolean = () => false,
  ) {
    this.#losesMessage = losesMessage
    this.#replicas = replicas
    this.#processes = processes
    this.#program = program
    this.#random = random
  }

  get<On extends Methods>(actor: Actor<On>, key: string): Ref<On> {
    const refs = this.#processes.map(({ application }) => application.get(actor, key))
    return refTo(actor, ({ name, args }) => {
      const ref = refs[this.#processes.indexOf(this.#one())] as Ref<Methods>
      return this.#program.calling((ref[name] as (args: unknown) => Promise<unknown>)(args))
    })
  }

  transaction<Result>(body: (tx: Transaction) => Promise<Result>, options?: CallOptions): Promise<Result> {
    return this.#program.calling(this.#one().application.transaction(body, options))
  }

  once<Result>(
    key: string,
    body: (tx: Transaction) => Promise<Result>,
    options?: CallOptions,
  ): Promise<Result> {
    return this.#program.calling(this.#one().application.once(key, body, options))
  }

  run<Of extends Steps>(saga: Saga<Of>, key: string, ...input: RunInput<Of>): Promise<ResultsOf<Saga<Of>>> {
    return this.#outcome(saga, key, app => app.run(saga, key, ...input))
  }

  read<On extends Methods, State extends object>(
    actor: Actor<On, State>,
    key: string,
    options?: ReadOptions,
  ): Promise<ReadResult<State>> {
    return this.#program.calling(this.#one().application.read(actor, key, options))
  }

  list<On extends Methods, State extends object, Counters extends boolean = false>(
    actor: Actor<On, State>,
    prefix: string,
    options?: ListOptionsWith<Counters> & FilterOptions<NoInfer<State>>,
  ): Promise<Listing<ListedState<State, Counters>>> {
    return this.#program.calling(this.#one().application.list(actor, prefix, options))
  }

  find<Type extends Actor, Name extends IndexOf<Type>, Counters extends boolean = false>(
    actor: Type,
    index: Name,
    value: ValueOf<Type, Name> | IndexRange<ValueOf<Type, Name>>,
    options?: ListOptionsWith<Counters> & FilterOptions<StateOf<Type>>,
  ): Promise<Listing<FoundState<Type, Counters>>> {
    return this.#program.calling(this.#one().application.find(actor, index, value, options))
  }

  readonly aggregate: Aggregate = (...query) =>
    this.#program.calling(this.#one().application.aggregate(...query))

  count(actor: Actor, ...query: unknown[]): Promise<number> {
    return this.#program.calling(this.#one().application.count(actor, ...(query as [])))
  }

  watch<On extends Methods, State extends object, Counters extends boolean = false>(
    actor: Actor<On, State>,
    prefix: string,
    options?: WatchOptionsWith<Counters>,
  ): AsyncGenerator<Update<ListedState<State, Counters>>, void, undefined> {
    const { application } = this.#one()
    const isBusy = (): boolean => application.wiring.subscriptions.isReading
    const updates = application.watch(actor, prefix, options)
    const { next } = updates
    return Object.assign(updates, { next: () => this.#program.watching(next.call(updates), isBusy) })
  }

  erase(...args: Parameters<App['erase']>): ReturnType<App['erase']> {
    return this.#program.calling(this.#one().application.erase(...args))
  }

  liveLink(): ReturnType<LiveHost['liveLink']> {
    const process = this.#one()
    const carry = async (): Promise<boolean> => {
      await this.#program.sleep(1)
      return !this.#losesMessage()
    }
    return { application: process.application, link: { carry } }
  }

  keepAwake(isBusy: () => boolean): void {
    void this.#program.watching(new Promise(() => undefined), isBusy)
  }

  /** Time may be skipped during the wait for a run, but not during the request before it or the response after it (AP44). */
  #outcome<T>(
    definition: { readonly type: string },
    key: string,
    request: (app: Process['application']) => Promise<T>,
  ): Promise<T> {
    const { application } = this.#one()
    const outcome = request(application)
    const awaited = (): number => this.#awaited.get(application) ?? 0
    const end = (): void => void this.#awaited.set(application, awaited() - 1)
    this.#awaited.set(application, awaited() + 1)
    outcome.then(end, end)
    return this.#program.watching(
      outcome,
      () =>
        awaited() > application.wiring.engine.outcomes.waiterCount ||
        hasStoredOutcome(this.#replicas, definition.type, key),
    )
  }

  #control<Part extends 'sagas' | 'queues' | 'schedules' | 'constraints' | 'feeds'>(
    part: Part,
    names: readonly (keyof App[Part])[],
  ): App[Part] {
    const call = (name: keyof App[Part], ...args: unknown[]): Promise<unknown> =>
      this.#program.calling(
        Reflect.apply((this.#one().application as App)[part][name] as () => unknown, undefined, args),
      )
    return Object.fromEntries(names.map(name => [name, call.bind(undefined, name)])) as never
  }

  #one(): Pick<Process, 'application' | 'isUp'> {
    const up = this.#processes.filter(({ isUp }) => isUp)
    return this.#random.pick(up.length > 0 ? up : this.#processes)
  }
}
