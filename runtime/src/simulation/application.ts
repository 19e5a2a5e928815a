/**
 * A program outside the cluster, as `Simulation.play` runs it. It sends requests through nodes and waits in virtual
 * time. All promises that it awaits come from here, so that the same seed continues it at the same virtual times.
 * Virtual time stands still while the program waits for something real.
 */
// The global ones may belong to the program.
import { setImmediate, setTimeout } from 'node:timers'
import type { Address } from '../address.ts'
import type { Answer } from '../kernel/ports.ts'
import type { RunLimits } from './options.ts'
import type { Random } from './random.ts'

interface World {
  readonly now: number
  run(until: () => boolean, limits: RunLimits): void
  after(ms: number, run: () => void): void
  ask(node: string, to: Address, message: unknown, timeoutMs: number, done: (answer: Answer) => void): void
}

/** A node that takes requests from a program beside it. Clients of the production node accept this, too. */
export interface ApplicationNode {
  ask(to: Address, message: unknown, timeoutMs: number): Promise<Answer>
  readonly outside: Application
}

export class Application {
  /** Set when a promise that the program may await has been resolved. */
  stirred = false
  /** How many promises of the simulation the program awaits. */
  #awaits = 0
  readonly #world: World
  readonly #random: Random
  readonly #main: Application

  constructor(world: World, random: Random, main?: Application) {
    this.#world = world
    this.#random = random
    this.#main = main ?? this
  }

  /** Whether only something real can continue the program. */
  get isStuck(): boolean {
    return this.#awaits === 0
  }

  /** For a program that runs beside the main one and never ends. */
  beside(name: string): Application {
    return new Application(this.#world, this.#random.fork(name), this.#main)
  }

  /** Something has happened that a program may await. */
  stir(): void {
    this.#main.stirred = true
  }

  /** Awaits a promise that programs beside this one will settle. */
  async awaiting<T>(promise: Promise<T>): Promise<T> {
    this.#awaits += 1
    try {
      return await promise
    } finally {
      this.#awaits -= 1
    }
  }

  /** Virtual milliseconds since the start. */
  nowMs(): number {
    return this.#world.now
  }

  sleep(ms: number): Promise<void> {
    return this.#awaited(resolve => this.#world.after(ms, resolve))
  }

  /** Uniform in [0, 1), from the seed. */
  random(): number {
    return this.#random.next()
  }

  /** A name that is unique in this simulation. */
  unique(): string {
    const part = () => this.#random.integer(0, 2 ** 32 - 1).toString(36)
    return `${part()}-${part()}-${part()}`
  }

  through(node: string): ApplicationNode {
    return {
      ask: (to, message, timeoutMs) =>
        this.#awaited(resolve => this.#world.ask(node, to, message, timeoutMs, resolve)),
      outside: this,
    }
  }

  #awaited<T>(begin: (resolve: (value: T) => void) => void): Promise<T> {
    const promise = new Promise<T>(resolve => {
      begin(value => {
        this.stir()
        resolve(value)
      })
    })
    return this.awaiting(promise)
  }
}

/** The result of a program, or its error. */
export type ProgramResult<T> = { readonly value: T } | { readonly error: unknown }

/**
 * Runs a program to its end. Virtual time stands still while the program's code runs, and continues as soon as all of
 * it waits. Events that concern only the cluster cost no more than usual.
 */
export async function play<T>(
  world: World,
  app: Application,
  program: (app: Application) => Promise<T>,
  { maxMs = 600_000 }: RunLimits,
): Promise<ProgramResult<T>> {
  let ended: ProgramResult<T> | undefined
  const endMs = world.now + maxMs
  program(app).then(
    value => {
      ended = { value }
    },
    error => {
      ended = { error }
    },
  )
  for (;;) {
    await everythingWaits()
    const isAwake = () => ended !== undefined || !app.isStuck
    if (!isAwake()) await somethingReal(isAwake)
    if (ended !== undefined) return ended
    if (app.isStuck) return { error: new Error(stuck) }
    app.stirred = false
    world.run(() => app.stirred, { maxMs: endMs - world.now, awaited: 'the end of the program' })
  }
}

const stuck =
  'it waits for something outside the simulation, such as a socket, a file or another process: do this before, or replace it'
/** How long a program may wait for something real. A busy machine gets longer. */
const patienceMs = 1_000

async function somethingReal(hasCome: () => boolean): Promise<void> {
  for (let waitedMs = 0; waitedMs < patienceMs && !hasCome(); waitedMs++) {
    await new Promise(resolve => setTimeout(resolve, 1))
  }
}

/** All ready promise callbacks run before an immediate. */
function everythingWaits(): Promise<void> {
  return new Promise(resolve => setImmediate(resolve))
}
