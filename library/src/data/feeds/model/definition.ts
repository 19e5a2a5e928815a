/** Defines feeds (../SPEC.md). A feed is delivered by a job, which the library starts. */
import * as is from '@synod/cluster/config/option-rules.ts'
import { checkDefinition, checkValue } from '@synod/cluster/config/unknown-options.ts'
import { usageError } from '@synod/runtime/protocol'
import { type JobContext, job } from '../../../runs/jobs/model/definition.ts'
import type { Saga } from '../../../runs/journal/definition.ts'
import type { Actor } from '../../model/actors/definition.ts'
import type { FoundState } from '../../model/reads.ts'
import { type FeedPass, feedJobType } from './format.ts'

/** An actor that has changed, as the `run` of a feed receives it. */
export interface FeedChange<State> {
  /** The key of the actor. */
  readonly key: string
  /** Its stored state, in which each counter and collection is a number. Undefined if it was deleted. */
  readonly state: State | undefined
  /** A safe integer that is higher for a later state of this actor. The destination must ignore a lower one than it has. */
  readonly version: number
}

/** The second parameter of a feed's `run`. */
export interface FeedContext {
  /** Aborted at `timeoutMs`, at shutdown, and when another process takes over the delivery. */
  readonly signal: AbortSignal
}

/** The argument of `feed`. */
export interface FeedDefinition<Type extends Actor = Actor> {
  /** Identifies the feed in the cluster: 1 to 58 letters, digits, `.`, `_` or `-`, starting with a letter. */
  readonly name: string
  /** The actor type whose changes it delivers. */
  readonly of: Type
  /** Writes up to 500 changes, of distinct actors, to the destination. After an error or a timeout, they are delivered again. */
  run(changes: FeedChange<FoundState<Type, true>>[], context: FeedContext): unknown
  /** The time after which a call of `run` counts as failed. Default: 60,000. */
  readonly timeoutMs?: number | undefined
}

/** A feed, as returned by `feed`. List it in `runs`. */
export interface Feed extends Saga<Record<never, never>> {
  /** The name of the feed. */
  readonly name: string
}

/**
 * Defines a feed: after any write or deletion of an actor, `run` receives that state or a later one, at least once. A new feed
 * starts with the existing actors. List it in `runs`. Throws a `TypeError` if the definition is invalid.
 *
 * @example
 * const Search = feed({
 *   name: 'search',
 *   of: Ticket,
 *   run: (changes, { signal }) => searchServer.apply(changes, signal),
 * })
 */
export function feed<Type extends Actor>(definition: FeedDefinition<Type>): Feed {
  const { name, of, run, timeoutMs } = Object(definition) as FeedDefinition
  checkFeedName(name)
  checkDefinition(`feed ${name}`, definition, {
    name: true,
    of: is.required(is.rule('the result of actor()', value => Object(value).definition !== undefined)),
    run: is.required(is.callback),
    timeoutMs: is.timeout,
  })
  return { ...feedJob(name), name, feed: { name, of, run, timeoutMs } } as Feed
}

/** @internal */
export function checkFeedName(name: unknown): asserts name is string {
  const expected = "1 to 58 letters, digits, '.', '_' or '-', starting with a letter"
  checkValue('the name of a feed', name, is.text(expected, /^[A-Za-z][\w.-]{0,57}$/))
}

/** Without `run`, the job can only be started, which is all that the leader of a group needs. @internal */
export function feedJob(
  name: string,
  run: (pass: FeedPass, context: JobContext) => unknown = () => {
    throw usageError(`feed ${name} cannot be started: list it in \`runs\`, and it runs automatically`)
  },
): Saga {
  return job({
    type: feedJobType(name),
    maxAttempts: Number.POSITIVE_INFINITY,
    backoff: { maxMs: 30_000 },
    retention: { completedMs: 10_000, failedMs: 10_000 },
    exclusiveAttempts: false,
    run,
  }) as unknown as Saga
}
