/** [SG20] Pauses workers and slows down steps, for longer than a lease. The nodes of the cluster keep running. */
import type { Random } from '@synod/runtime/simulation'
import type { Saga, StepOptions } from '../../runs/journal/definition.ts'
import { runLimits } from '../../runs/journal/journal.ts'
import type { Program } from './program.ts'

/** A caller in a process of its own, which may end. */
export interface Mortal {
  hears<T>(promise: Promise<T>): Promise<T>
  sending<T>(send: () => Promise<T>): Promise<T>
  /** Sends what `sending` holds back while the event loop is blocked. */
  readonly flush?: () => void
}

interface Fault {
  readonly kind: 'pause' | 'slow'
  readonly when: 'before' | 'within' | 'after'
  readonly durationMs: number
  /** From the start of the step, for `within`. */
  readonly offsetMs: number
}

type Work = StepOptions & { readonly call?: unknown }

const chances = { pauseInSeed: 0.4, slowInSeed: 0.15, atCall: 0.5, atChange: 0.05 } as const
/** A pause costs a call with one attempt that attempt, and the cluster's faults may cost another. */
const minAttempts = 3

/** The faults of one seed. There is at most one, so that they cannot add up to a crash loop (SG8). */
export class StepFaults {
  /** By the name that the worker gives its trace. */
  readonly steps = new Map<string, Work>()
  readonly #program: Program
  readonly #random: Random
  readonly #ended = Promise.withResolvers<void>()
  #kind: Fault['kind'] | undefined

  constructor(sagas: readonly Saga[], program: Program, random: Random) {
    this.#program = program
    this.#random = random
    for (const { type, steps } of sagas) {
      this.steps.set(`${type} undo`, {})
      for (const [name, step] of Object.entries(steps)) {
        this.steps.set(`${type}.${name}`, step)
        if (step.undo?.call !== undefined) this.steps.set(`${type}.${name} undo`, step.undo)
      }
    }
    const mayPause = [...this.steps.values()].every(
      ({ maxAttempts = minAttempts }) => maxAttempts >= minAttempts,
    )
    if (random.chance(chances.slowInSeed)) this.#kind = 'slow'
    else if (mayPause && random.chance(chances.pauseInSeed)) this.#kind = 'pause'
  }

  /** Ends the current fault, and prevents others. */
  end(): void {
    this.#kind = undefined
    this.#ended.resolve()
  }

  draw({ call, timeoutMs = Number.POSITIVE_INFINITY }: Work): Fault | undefined {
    const [kind, random] = [this.#kind, this.#random]
    if (kind === undefined || (kind === 'slow' && call === undefined)) return undefined
    if (!random.chance(call === undefined ? chances.atChange : chances.atCall)) return undefined
    this.#kind = undefined
    // If the paused process leads, the others take over only after twice the lease.
    const durationMs = random.integer(2 * runLimits.leaseMs + 2_000, 3 * runLimits.leaseMs)
    return {
      kind,
      when: random.pick(
        kind === 'pause' ? (['before', 'within', 'after'] as const) : (['before', 'after'] as const),
      ),
      durationMs: kind === 'pause' ? durationMs : Math.min(durationMs, timeoutMs / 2),
      offsetMs: random.integer(0, call === undefined ? 5 : 50),
    }
  }

  sleep(ms: number): Promise<void> {
    return Promise.race([this.#program.sleep(ms), this.#ended.promise])
  }
}

/** The application code of one process or caller. While paused, it starts nothing, and gets no timers or responses. */
export class PausableCode implements Mortal {
  readonly #faults: StepFaults
  readonly #life: Mortal
  /** The calls of the program whose deadline is running. That of `app.run` ends when its run has started. */
  readonly #calls = new Set<{ readonly name: string; readonly key: string }>()
  #pause: Promise<void> | undefined

  constructor(faults: StepFaults, life: Mortal) {
    this.#faults = faults
    this.#life = life
  }

  hears<T>(promise: Promise<T>): Promise<T> {
    return this.#life.hears(promise.finally(() => this.#pause))
  }

  sending<T>(send: () => Promise<T>): Promise<T> {
    return this.hears(this.#whenRunning(() => this.#life.sending(send)))
  }

  /** Takes the place of the application's call log, through which all calls and steps pass. */
  run<T>(name: string, key: string, call: () => Promise<T>): Promise<T> {
    return this.#whenRunning(() => {
      const work = this.#faults.steps.get(name)
      if (work === undefined) {
        const entry = { name, key }
        this.#calls.add(entry)
        return call().finally(() => this.#calls.delete(entry))
      }
      for (const one of this.#calls)
        if (one.key === key && name.startsWith(`${one.name}.`)) this.#calls.delete(one)
      const fault = this.#faults.draw(work)
      return this.hears(fault === undefined ? call() : this.#runWith(fault, call))
    })
  }

  #whenRunning<T>(start: () => Promise<T>): Promise<T> {
    return this.#pause === undefined ? start() : this.#life.hears(this.#pause).then(start)
  }

  async #runWith<T>(fault: Fault, call: () => Promise<T>): Promise<T> {
    if (fault.when === 'before') await this.#life.hears(this.#inject(fault))
    if (fault.when === 'within') void this.#faults.sleep(fault.offsetMs).then(() => this.#inject(fault))
    try {
      return await call()
    } finally {
      if (fault.when === 'after') await this.#inject(fault)
    }
  }

  async #inject({ kind, durationMs }: Fault): Promise<void> {
    if (kind === 'slow') return this.#faults.sleep(durationMs)
    // A pause would make these calls miss their deadline, which tests nothing about runs.
    if (this.#calls.size > 0) return
    this.#pause = this.#faults.sleep(durationMs)
    await this.#pause
    this.#pause = undefined
  }
}
