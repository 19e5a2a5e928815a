/** Runs a program of an application against its actors in virtual time, under faults. One seed draws everything. */
import { rangeError } from '@synod/runtime/protocol'

import type { Actor } from '../actors/definition.ts'
import type { App } from '../application.ts'
import { checkReplicas } from '../groups/layout.ts'
import type { IdempotencyOptions } from '../idempotency/records.ts'
import type { Saga } from '../sagas/definition.ts'

export interface SimulateOptions {
  /** All actor types of the application. */
  // biome-ignore lint/suspicious/noExplicitAny: methods and states are private to each type.
  readonly actors: readonly Actor<any, any>[]
  /** All types of sagas. */
  // biome-ignore lint/suspicious/noExplicitAny: the steps are private to each type.
  readonly sagas?: readonly Saga<any>[]
  /** How many histories to run; default 100. */
  readonly seeds?: number
  /** The first seed; default 1. */
  readonly from?: number
  /** The file for a recording of the last history: of the one that failed, or else of the last seed. */
  readonly record?: string
  /** As in `join`: how long a call is tried, in virtual milliseconds; default 10,000. */
  readonly deadlineMs?: number
  /** As in `join`. Then there are two more processes than that, and each has a part of the actors. */
  readonly replicas?: number
  /** As in `join`. */
  readonly idempotency?: IdempotencyOptions
}

/**
 * With `callers`, so many run `program` at the same time, and each may end at any moment, like a process after `kill -9`.
 * Its result is then undefined, and the rest of its program never runs.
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
 * Runs `program` once for each seed, against three processes whose machines, disks, clocks and links fail. Calls may
 * fail with `Unavailable` and `IndefiniteError`, as in production. Then everything is repaired, and `afterwards` gets the
 * result of `program` and can check what must hold in the end.
 *
 * Workers of sagas pause for longer than their lease, and steps are slow, so a mock service can get a request late.
 *
 * `Date`, `Math.random`, `crypto.randomUUID` and timers come from the simulation in both functions. So the same seed
 * gives the same history, and long waits take no time.
 *
 * @example
 * test('nobody gets the last ticket twice', () =>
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
  const { seeds = 100, from = 1, callers = 1 } = options
  if (!(Number.isSafeInteger(seeds) && seeds >= 1)) throw rangeError('seeds: use 1 or more')
  if (!(Number.isSafeInteger(callers) && callers >= 1)) throw rangeError('callers: use 1 or more')
  checkReplicas(options.replicas)
  // An application that serves does not load the simulator.
  const { runSeed } = await import('./run-seed.ts')
  const programs = { program, afterwards: afterwards as (app: App, result: unknown) => Promise<unknown> }
  for (let seed = from; seed < from + seeds; seed++) await runSeed(seed, options, programs)
}
