/** Runs a program of an application against its actors in virtual time, under faults. One seed draws everything. */

import * as is from '@synod/cluster/config/option-rules.ts'
import { optionCheck } from '@synod/cluster/config/unknown-options.ts'
import type { App } from '../../application/application.ts'
import { actorsRule, checkRunTypes } from '../../application/run-types.ts'
import { checkReplicas } from '../../data/groups/layout.ts'
import { type IdempotencyOptions, idempotencyRule } from '../../data/idempotency/model/records.ts'
import type { Actor } from '../../data/model/actors/definition.ts'
import type { Saga } from '../../runs/journal/definition.ts'
import { ErrorPrinter } from './error-printer.ts'

/** The options of `simulate`. */
export interface SimulateOptions {
  /** All actor types of the application. */
  // biome-ignore lint/suspicious/noExplicitAny: methods and states are private to each type.
  readonly actors: readonly Actor<any, any>[]
  /** All job, workflow and saga types. */
  // biome-ignore lint/suspicious/noExplicitAny: the steps are private to each type.
  readonly runs?: readonly Saga<any>[] | undefined
  /**
   * Whether to inject faults. Use `false` for a unit test in virtual time: the program runs once, against one process
   * unless `replicas` is set, and its errors are thrown unchanged. Default: true.
   */
  readonly faults?: boolean
  /**
   * Whether the simulation fails when an error in your code parks a workflow or saga, or fails a timer or a message. Otherwise the
   * error is only printed. Injected faults do not count. Default: true.
   */
  readonly failOnBackgroundErrors?: boolean
  /** The number of runs, each with its own seed. Default: 100, or 1 without faults. */
  readonly seeds?: number
  /** The first seed; default 1. */
  readonly from?: number
  /** A file to which the failed run, or else the last run, is recorded. View it with `synod open`. */
  readonly record?: string
  /** The timeout of a call, in virtual time. Default: 10,000. */
  readonly deadlineMs?: number
  /** The replication factor, as in `join`. The simulated cluster then has `replicas + 2` processes. */
  readonly replicas?: number
  /**
   * The number of clients, as from `connect`. They make all calls and execute all steps, and their connections can
   * break. Each of `callers` is then a further client. Default: none; the members do this work.
   */
  readonly clients?: number
  /** As in `join`. */
  readonly idempotency?: IdempotencyOptions
}

const checkSimulateOptions = optionCheck<SimulateOptions & { readonly callers: number }>(
  'simulate',
  {
    actors: actorsRule,
    runs: true,
    faults: is.boolean,
    failOnBackgroundErrors: is.boolean,
    seeds: is.count,
    from: is.integer(0),
    record: is.text('a path'),
    deadlineMs: is.timeout,
    replicas: true,
    clients: is.count,
    idempotency: idempotencyRule,
    callers: is.count,
  },
  { seed: 'from', sagas: 'runs' },
)

/**
 * Runs a simulation with `callers` concurrent instances of `program`. Each may crash, as after `kill -9`: the rest of
 * its program never runs, and its result is undefined.
 *
 * @example
 * await simulate(
 *   { actors: [Ticket], callers: 5 },
 *   (app, caller) => buyAndPrint(app, `ticket-${caller}`),
 *   async (app, printed) => { … },
 * )
 */
export function simulate<Result>(
  options: SimulateOptions & { readonly callers: number },
  program: (app: App, caller: number) => Promise<Result>,
  afterwards?: (app: App, results: readonly (Result | undefined)[]) => Promise<unknown>,
): Promise<void>
/**
 * Runs a deterministic simulation test. For each seed, `program` runs against three processes with injected crashes
 * and disk, clock and network faults. Calls may throw `Unavailable` and `IndefiniteError`, as in production. The
 * faults are then cleared, and `afterwards` receives the result of `program` to check invariants.
 *
 * Workers may pause beyond their lease, and steps may be slow, so a mock service can receive late requests.
 *
 * In both functions, the simulation controls `Date`, `Math.random`, `crypto.randomUUID` and timers. A seed therefore
 * reproduces its run, and waits use virtual time.
 *
 * @example
 * test('the last ticket is sold at most once', () =>
 *   simulate(
 *     { actors: [Ticket], seeds: 200 },
 *     app => Promise.allSettled(['ann', 'bob'].map(by => app.get(Ticket, 'last').buy({ by }))),
 *     async (app, sales) => {
 *       const sold = sales.filter(({ status }) => status === 'fulfilled')
 *       expect(sold.length).toBeLessThanOrEqual(1)
 *     },
 *   ))
 */
export function simulate<Result>(
  options: SimulateOptions,
  program: (app: App) => Promise<Result>,
  afterwards?: (app: App, result: Result) => Promise<unknown>,
): Promise<void>
export async function simulate(
  options: SimulateOptions & { readonly callers?: number },
  program: (app: App, caller: number) => Promise<unknown>,
  afterwards: (app: App, result: never) => Promise<unknown> = async () => {},
): Promise<void> {
  checkRunTypes('simulate', options)
  checkSimulateOptions(options)
  const { faults = true, seeds = faults ? 100 : 1, from = 1 } = options
  checkReplicas(options.replicas)
  // An application that serves does not load the simulator.
  const { runSeed } = await import('./run-seed.ts')
  const programs = { program, afterwards: afterwards as (app: App, result: unknown) => Promise<unknown> }
  const printer = new ErrorPrinter()
  for (let seed = from; seed < from + seeds; seed++) await runSeed(seed, options, programs, printer)
}
