/**
 * The simulator: a cluster in one process and one thread, with the production kernel on every node and in virtual
 * time. Everything that can go wrong is drawn from one seed. The same seed gives the same history, byte for byte.
 */
import type { Placement } from '../actor.ts'
import { type Address, type NodeId, nodeId } from '../address.ts'
import type { Answer, Observer } from '../kernel/ports.ts'
import { Application, play } from './application.ts'
import { Cluster } from './cluster.ts'
import type { Victim } from './nemesis/field.ts'
import { drawMix, type NemesisMix } from './nemesis/mix.ts'
import { Nemesis } from './nemesis/nemesis.ts'
import { fairWeather, Network } from './network.ts'
import { SimNode } from './node/sim-node.ts'
import { type RunLimits, SimulationError, type SimulationOptions } from './options.ts'
import { fnv1a, type Random, seededRandom } from './random.ts'
import { Reachability } from './reachability.ts'
import type { Recording } from './recording.ts'
import { Scheduler } from './scheduler.ts'
import { Trace } from './trace.ts'
import type { World } from './world.ts'

export class Simulation extends Cluster {
  readonly seed: number
  readonly nodes: readonly NodeId[]
  readonly random: Random
  readonly trace: Trace
  readonly network: Network
  protected readonly recording: Recording | undefined
  readonly #options: SimulationOptions
  readonly #scheduler = new Scheduler()
  protected readonly hosts: ReadonlyMap<NodeId, SimNode>
  protected readonly reachability: Reachability
  readonly #checks: ((sim: Simulation, node: NodeId) => void)[] = []
  #failure: SimulationError | undefined
  #nemesis: Nemesis | undefined
  #storms = 0
  readonly #application: Application
  #isPlaying = false
  #turns = 0
  #handled = 0

  constructor(options: SimulationOptions) {
    super()
    this.#options = options
    this.seed = options.seed
    this.nodes = options.nodes.map(nodeId)
    this.random = seededRandom(options.seed)
    this.trace = new Trace(options.trace)
    this.recording = options.recording
    this.network = new Network(
      {
        nodes: this.nodes,
        scheduler: this.#scheduler,
        random: this.random.fork('network'),
        trace: this.trace,
        happened: this.happened,
        recording: this.recording,
        deliver: (from, to, frame) => this.host(to).deliver(from, frame),
      },
      { ...fairWeather, ...options.network },
    )
    this.#application = new Application(this, this.random.fork('application'))
    const world = this.#world()
    this.recording?.attach(world)
    const hosts = this.nodes.map((id, index) => new SimNode(world, id, index))
    this.hosts = new Map(hosts.map(host => [host.id, host]))
    this.reachability = new Reachability(world, hosts)
    for (const host of hosts) this.#scheduler.after(0, () => host.start())
  }

  /** Virtual milliseconds since the start. */
  get now(): number {
    return this.#scheduler.now
  }
  /** The monotonic clock of a node. */
  monotonicMs(node: string): number {
    return this.host(node).now().monotonicMs
  }
  get events(): number {
    return this.#scheduler.ran
  }
  get turns(): number {
    return this.#turns
  }
  /** How many messages, requests, timers and hints actors have handled. */
  get handled(): number {
    return this.#handled
  }

  /** Runs an actor on a node, now and after each restart. */
  place(node: string, actor: Placement): void {
    const host = this.host(node)
    host.placed.push(actor)
    host.spawn(actor)
  }

  /**
   * Sends a request through that node's kernel, as its gateway would. Answers `timeout`, too, if the node dies before
   * it answers.
   */
  ask(node: string, to: Address, message: unknown, timeoutMs: number, done: (answer: Answer) => void): void {
    this.host(node).ask(to, message, timeoutMs, answer => {
      this.trace.event('answer', this.now, 0, fnv1a(answer.outcome), 0)
      if (this.trace.written) this.trace.line({ at: this.now, kind: 'answer', node, to, message, answer })
      done(answer)
    })
  }

  /** Runs `run` at a virtual time, or at once if that has passed. */
  at(ms: number, run: () => void): void {
    this.#scheduler.at(ms, run)
  }
  after(ms: number, run: () => void): void {
    this.#scheduler.after(ms, run)
  }

  /** Runs until a virtual time, or until a condition holds. Throws if the condition never holds. */
  run(until: number | (() => boolean), limits: RunLimits = {}): void {
    const done = typeof until === 'function' ? until : () => false
    const endMs = typeof until === 'number' ? until : this.now + (limits.maxMs ?? 600_000)
    const maxEvents = this.#options.maxEvents ?? 20_000_000
    if (this.#failure !== undefined) throw this.#failure
    while (!done()) {
      if (this.#scheduler.nextAt() > endMs) {
        this.#timeIsUp(until, endMs, limits.awaited ?? 'the condition')
        return
      }
      this.#step()
      if (this.#failure !== undefined) throw this.#failure
      if (this.events > maxEvents) this.#fail(`more than ${maxEvents} events`, undefined)
    }
  }

  /**
   * Runs a program with promises in virtual time, to its end: for example a client of the cluster, under faults. It
   * may only await promises from `app`, or from a client that was given `app.through(node)`, never a real timer or
   * file.
   *
   * @example
   * const count = await sim.play(async app => {
   *   await app.sleep(100)
   *   return new ReplicaClient(counter, app.through('n1')).command('add', { by: 1 })
   * })
   */
  async play<T>(program: (app: Application) => Promise<T>, limits: RunLimits = {}): Promise<T> {
    if (this.#isPlaying) throw new Error('only one program can run at a time: let it start the others')
    this.#isPlaying = true
    const ended = await play(this, this.#application, program, limits).finally(() => {
      this.#isPlaying = false
    })
    return 'value' in ended ? ended.value : this.#fail('the program failed', ended.error)
  }

  /**
   * Starts faults drawn from the seed; the mix is drawn from it, too. They continue until `heal`, and prefer
   * `victim`.
   */
  nemesis(mix: NemesisMix = drawMix(this.random.fork('mix')), victim?: Victim): NemesisMix {
    this.#nemesis?.stop()
    const storm = this.#storms++
    const random = this.random.fork(storm === 0 ? 'nemesis' : `nemesis ${storm}`)
    this.#nemesis = new Nemesis(this, mix, random, victim)
    this.#nemesis.start()
    return mix
  }

  /** Ends the fault phase: restores fair weather, all links and all nodes. */
  heal(): void {
    this.#nemesis?.stop()
    this.#nemesis = undefined
    this.mendAll(this.#options.network)
  }

  /** Runs after every turn, with the node whose turn it was. An error from it ends the simulation. */
  check(invariant: (sim: Simulation, node: NodeId) => void): void {
    this.#checks.push(invariant)
  }

  #step(): void {
    try {
      this.#scheduler.step()
    } catch (error) {
      if (error instanceof SimulationError) throw error
      this.#fail('an event threw', error)
    }
  }

  #timeIsUp(until: number | (() => boolean), endMs: number, awaited: string): void {
    if (typeof until === 'function') {
      this.#fail(`${awaited} did not come until ${endMs.toFixed(0)} ms`, undefined)
    }
    this.#scheduler.at(endMs, () => {})
    this.#scheduler.step()
  }

  #world(): World {
    return {
      nodes: this.nodes,
      scheduler: this.#scheduler,
      network: this.network,
      random: this.random,
      trace: this.trace,
      happened: this.happened,
      recording: this.recording,
      limits: this.#options.limits,
      activate: this.#options.activate,
      planted: this.#options.planted,
      observerOf: host => this.#observerOf(host),
      turnEnded: host => this.#turnEnded(host),
      changed: () => this.reachability.changed(),
      fail: (what, cause) => this.#fail(what, cause),
    }
  }

  #observerOf(host: SimNode): Observer {
    const outer = this.#options.observer
    return {
      deadLetter: (envelope, reason) => outer?.deadLetter?.(envelope, reason),
      escalated: (actor, error, step) => outer?.escalated?.(actor, error, step),
      turnEnded: report => {
        this.#handled += report.events
        outer?.turnEnded?.(report)
      },
      note: (actor, name, attributes, now) => {
        this.trace.event('note', this.now, host.index, fnv1a(name), fnv1a(actor))
        if (this.trace.written) {
          this.trace.line({ at: this.now, kind: 'note', node: host.id, actor, name, attributes })
        }
        outer?.note?.(actor, name, attributes, now)
      },
      failed: (actor, error, restarts) => {
        outer?.failed?.(actor, error, restarts)
        if (this.#options.mayFail?.(actor, error)) return
        // An observer must not throw, so the loop throws this after the event.
        this.#failure ??= new SimulationError(this.seed, this.now, `${actor} failed`, error)
      },
    }
  }

  #turnEnded(host: SimNode): void {
    this.#turns += 1
    for (const check of this.#checks) {
      try {
        check(this, host.id)
      } catch (error) {
        this.#fail(`an invariant is broken after a turn of ${host.id}`, error)
      }
    }
  }

  #fail(what: string, cause: unknown): never {
    this.#failure ??= new SimulationError(this.seed, this.now, what, cause)
    throw this.#failure
  }
}
