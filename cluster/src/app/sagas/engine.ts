/**
 * Carries out the sagas that this process has begun, and those that another one has left. Two processes may work on the
 * same saga: a step is noted once, because its changes and the journal are one transaction.
 */
import { flawOf, flawText, isPlainJson, type Json } from '@synod/runtime/protocol'
import { IndefiniteError, Unavailable } from '../../client/errors.ts'
import type { OpenRequest } from '../../node/edge/edge.ts'
import type { Actor, Methods, Ref } from '../actors/definition.ts'
import { rowKey } from '../actors/keys.ts'
import { isRow, NewerState } from '../actors/row.ts'
import type { Group, Groups } from '../groups/groups.ts'
import type { Transaction } from '../transactions/transaction.ts'
import type { Update } from '../watch/watch.ts'
import { Impossible, type Saga, type Step, type Steps, Undone } from './definition.ts'
import {
  type Entry,
  isOver,
  type JournalState,
  journalOf,
  Overtaken,
  type Reason,
  type SagaJournal,
  type Worker,
} from './journal.ts'

export interface SagasPorts {
  readonly groups: Groups
  /** Follows a journal, also while the application leaves. Undefined if each process has all actors. */
  readonly watch:
    | ((journal: SagaJournal, key: string, signal: AbortSignal) => AsyncIterable<Update<JournalState>>)
    | undefined
  /** As for callers, but also while the application leaves. */
  get<On extends Methods>(actor: Actor<On>, key: string, open?: OpenRequest): Ref<On>
  /** Records a request with this name. */
  recorded<Result>(name: string, key: string, run: (open?: OpenRequest) => Promise<Result>): Promise<Result>
  /** `name`: of the step, like `placings.charge`. */
  transaction<Result>(name: string, key: string, body: (tx: Transaction) => Promise<Result>): Promise<Result>
  sleep(ms: number): Promise<void>
  /** For whoever looks after the process. */
  warn(reason: string): void
}

/** A saga, and how far it was when this process began to work on it. */
export interface Begun {
  readonly saga: Saga
  readonly key: string
  readonly journal: JournalState
}

/** The journals of `once`: sagas of a single step without a name. */
export const once: SagaJournal = journalOf('synod.once')

export class Sagas {
  readonly #ports: SagasPorts
  readonly #types: ReadonlyMap<string, Saga>
  readonly #working = new Map<Begun, Promise<void>>()
  /** This process begins no more steps. */
  #leaves = false

  constructor(sagas: readonly Saga[], ports: SagasPorts) {
    this.#types = new Map(sagas.map(saga => [saga.type, saga]))
    this.#ports = ports
  }

  /** Resolves to the results of the steps once all have happened. Throws `Undone` if they will not. */
  async end(saga: Saga, key: string): Promise<Readonly<Record<string, unknown>>> {
    const end = this.#groupOf(saga, key).journals.end(rowKey(saga.type, key))
    const { reason, done } = await (this.#ports.watch === undefined ? end : this.#follow(saga, key, end))
    if (reason !== null) throw new Undone(reason.message, reason.step)
    return resultsOf(done)
  }

  /** This process may have no replica of the journal, or give it away meanwhile. */
  async #follow(saga: Saga, key: string, end: Promise<JournalState>): Promise<JournalState> {
    const over = new AbortController()
    const { journals } = this.#groupOf(saga, key)
    const follow = async () => {
      for await (const { actors } of this.#ports.watch?.(saga.journal, key, over.signal) ?? []) {
        for (const { state } of actors) journals.tell(rowKey(saga.type, key), state as JournalState)
      }
    }
    const [journal] = await Promise.all([end.finally(() => over.abort()), follow()])
    return journal
  }

  #groupOf({ type }: Pick<Saga, 'type'>, key: string): Group {
    return this.#ports.groups.of(rowKey(type, key))
  }

  /** By the clock that the timers of the journal follow. */
  #nowMs(saga: Saga, key: string): number {
    return this.#groupOf(saga, key).now().earliestMs
  }

  /** The others go on with what does not end within a second, and those who wait for it must ask one of them. */
  async leave(): Promise<void> {
    const all = this.#ports.groups.all.map(({ journals }) => journals)
    await this.#soon([...this.#working.values(), ...all.flatMap(({ waiting }) => waiting)])
    this.#leaves = true
    const begun = [...this.#working.keys()]
    await this.#soon(begun.map(({ saga, key }) => this.#ports.get(saga.journal, key).handOver()))
    for (const journals of all) journals.leave(new IndefiniteError(goesOn))
  }

  /** Waits for their ends, but for a second at most. */
  async #soon(all: readonly Promise<unknown>[]): Promise<void> {
    if (all.length > 0) await Promise.race([Promise.allSettled(all), this.#ports.sleep(patienceMs)])
  }

  /** Throws a `TypeError` if nobody would go on with it. */
  check(saga: Saga): void {
    if (this.#types.get(saga.type) === saga) return
    throw new TypeError(
      `saga ${saga.type}: name it in \`sagas\` of \`join\`, so that other processes can end it`,
    )
  }

  /** Fires the due timers of a journal, and goes on with its saga if no process does. Returns whether it is one. */
  async resume(type: string, key: string): Promise<boolean> {
    const saga = this.#types.get(type)
    if (saga === undefined) return false
    const kept = this.#groupOf(saga, key).feed.kept(rowKey(saga.type, key))?.row
    // Newer code knows these steps.
    if (isRow(kept) && unknownStep(saga, kept.state as unknown as JournalState) !== undefined) return true
    const journal = await this.#ports.get(saga.journal, key).take({ nowMs: this.#nowMs(saga, key) })
    if (journal !== undefined) void this.work({ saga, key, journal })
    return true
  }

  /** Goes on until the saga has ended, or a step fails. Then another process takes it, when the timer of its journal fires. */
  async work(begun: Begun): Promise<void> {
    const work = this.#goOn(begun)
    this.#working.set(begun, work)
    await work
    this.#working.delete(begun)
  }

  async #goOn({ saga, key, journal: begun }: Begun): Promise<void> {
    try {
      let journal: JournalState | undefined = begun
      while (journal !== undefined && !isOver(journal) && !journal.isIdle) {
        journal = await this.#step(saga, key, journal)
      }
    } catch {
      // Nothing is lost: the journal says how far it is.
    }
  }

  get leaves(): boolean {
    return this.#leaves
  }

  worker(saga: Pick<Saga, 'type'>, key: string): Worker {
    return { rememberMs: this.#groupOf(saga, key).rememberMs, leaves: this.#leaves }
  }

  /** Returns the journal after the step, or undefined if this process has nothing more to do. */
  async #step(saga: Saga, key: string, journal: JournalState): Promise<JournalState | undefined> {
    const { next, undo, reason, isLate, trouble } = journal
    const [undone] = undo
    const name = undone ?? next
    try {
      if (unknownStep(saga, journal) !== undefined) return undefined
      if (reason === null && isLate) {
        const why = trouble === null ? '' : `: ${trouble.message}`
        return await this.#undo(saga, key, { step: next, message: `it did not end in time${why}` })
      }
      return undone === undefined
        ? await this.#go(saga, key, journal)
        : await this.#undoCall(saga, key, journal, undone)
    } catch (error) {
      const own = this.#ports.get(saga.journal, key)
      if (error instanceof Overtaken) return own.take({ nowMs: this.#nowMs(saga, key) })
      const message = textOf(error)
      if (trouble === null) this.#ports.warn(`${saga.type} ${key}: ${name} is tried again: ${message}`)
      await own.failed({ step: name, message, nowMs: this.#nowMs(saga, key) })
      return undefined
    }
  }

  async #go(saga: Saga, key: string, journal: JournalState): Promise<JournalState> {
    const name = journal.next
    const step = saga.steps[name] as Step
    const names = Object.keys(saga.steps)
    const next = names[names.indexOf(name) + 1] ?? ''
    const { change } = step
    try {
      if (change === undefined) return await this.#call(saga, key, journal, name, next)
      return await this.#ports.transaction(`${saga.type}.${name}`, key, async tx => {
        const result = resultIn(saga, journal, name, await change(tx, argsIn(journal), key))
        return tx
          .get(saga.journal, key)
          .did({ step: name, result, next, isChange: true, ...this.worker(saga, key) })
      })
    } catch (error) {
      if (step.call === undefined ? isCluster(error) : !(error instanceof Impossible)) throw error
      return this.#undo(saga, key, { step: name, message: textOf(error) })
    }
  }

  #call(saga: Saga, key: string, journal: JournalState, step: string, next: string): Promise<JournalState> {
    return this.#ports.recorded(`${saga.type}.${step}`, key, async open => {
      const answer = await saga.steps[step]?.call?.(argsIn(journal), callKey(saga, key, step))
      const result = resultIn(saga, journal, step, answer)
      const own = this.#ports.get(saga.journal, key, open)
      return own.did({ step, result, next, isChange: false, ...this.worker(saga, key) })
    })
  }

  /** Undoes all changes at once. Calls follow, the last one first. */
  #undo(saga: Saga, key: string, reason: Reason): Promise<JournalState> {
    const { type, steps, journal: actor } = saga
    return this.#ports.transaction(`${type} undo`, key, async tx => {
      const own = tx.get(actor, key)
      const journal = await own.look()
      if (journal.reason !== null || isOver(journal)) throw new Overtaken()
      const names = journal.done.map(({ step }) => step).reverse()
      for (const name of names) await steps[name]?.undo?.change?.(tx, argsIn(journal), key)
      // It may have happened, but for one that said that it never will.
      if (journal.isLate && steps[journal.next]?.call !== undefined) names.unshift(journal.next)
      const undo = names.filter(name => steps[name]?.undo?.call !== undefined)
      return own.undo({ reason, undo, ...this.worker(saga, key) })
    })
  }

  async #undoCall(saga: Saga, key: string, journal: JournalState, name: string): Promise<JournalState> {
    const undid = () => this.#ports.get(saga.journal, key).undid({ step: name, ...this.worker(saga, key) })
    if (!journal.done.some(({ step }) => step === name)) {
      // Only its answer tells whether it has happened.
      try {
        return await this.#call(saga, key, journal, name, '')
      } catch (error) {
        if (error instanceof Impossible) return undid()
        throw error
      }
    }
    await saga.steps[name]?.undo?.call?.(argsIn(journal), callKey(saga, key, name))
    return undid()
  }
}

const goesOn =
  'this process leaves its cluster, and another one goes on with the saga: run it there with the same key, to get its end'
/** A process that leaves waits so long for the ends of its sagas. */
const patienceMs = 1_000

function callKey({ type }: Saga, key: string, step: string): string {
  return `${type}/${key}/${step}`
}

function resultsOf(done: readonly Entry[]): Readonly<Record<string, unknown>> {
  return Object.fromEntries(done.map(({ step, result }) => [step, result]))
}

/** Throws a `TypeError` if later steps could not get it. */
function resultIn({ type }: Saga, { args }: JournalState, step: string, value: unknown): Json | undefined {
  const what = `the result of step ${step} of ${type}`
  if (value !== undefined && Object.hasOwn(args as object, step)) {
    throw new TypeError(`${what} would replace the argument ${step}: rename one, or return nothing`)
  }
  return jsonIn(value, what)
}

/** Throws a `TypeError` if JSON cannot express the value. `what`: names it. */
export function jsonIn(value: unknown, what: string): Json | undefined {
  const flaw = value === undefined || isPlainJson(value) ? undefined : flawOf(value, 'json')
  if (flaw !== undefined) throw new TypeError(flawText(what, flaw))
  return value as Json | undefined
}

function argsIn({ args, done }: JournalState): never {
  return structuredClone({ ...resultsOf(done), ...(args as object) }) as never
}

/** One that this process needs to go on, and that its code does not have. */
function unknownStep({ steps }: { readonly steps: Steps }, journal: JournalState): string | undefined {
  const names = [...journal.done.map(({ step }) => step), ...journal.undo, journal.next]
  return names.find(name => name !== '' && !Object.hasOwn(steps, name))
}

/** The cluster could not take the change, so it says nothing about the step. */
function isCluster(error: unknown): boolean {
  return (
    error instanceof Unavailable ||
    error instanceof IndefiniteError ||
    error instanceof NewerState ||
    error instanceof Overtaken
  )
}

function textOf(error: unknown): string {
  return (error instanceof Error ? error.message : String(error)).slice(0, mostText)
}

const mostText = 1_000
