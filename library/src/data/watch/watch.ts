/** Creates the subscriptions of an application, as asynchronous generators. */

import * as is from '@synod/cluster/config/option-rules.ts'
import { checkValue, optionCheck } from '@synod/cluster/config/unknown-options.ts'
import type { CallRunner } from '../calls/call-runner.ts'
import type { Group } from '../groups/groups.ts'
import type { Actor } from '../model/actors/definition.ts'
import { RetainedChanges } from '../replica/retained-changes.ts'
import { whileAllowed } from '../store/access-errors.ts'
import type { FreshnessPorts } from './freshness.ts'
import { SnapshotMemory } from './snapshot-memory.ts'
import { Subscription, type SubscriptionPorts } from './subscription.ts'
import type { Update, WatchOptionsWith } from './update.ts'

export interface WatchPorts
  extends Omit<SubscriptionPorts, 'pointOf' | 'retained' | 'memory' | 'onRead'>,
    Pick<FreshnessPorts, 'readPoints'> {
  readonly calls: CallRunner
  /** The same object for all applications of a simulation. */
  readonly cluster: object
  /** Only in a client. The signal is aborted while the members reject its token. */
  readonly access: (() => AbortSignal) | undefined
}

type Updates<State> = AsyncGenerator<Update<State>, void, undefined>

/** Ends the subscriptions that a program has dropped. */
const dropped = new FinalizationRegistry<Subscription>(subscription => subscription.end())

/** By cluster: the subscriptions that later calls must not overtake (SPEC.md, WS5). */
const startingIn = new WeakMap<object, Set<Promise<unknown>>>()
/** How long calls wait for a snapshot after its read point. An index that is being built must not delay them. */
const snapshotWaitMs = 250

const keysRule = is.text("a key, a prefix that ends with a slash, or '' for all actors")
const checkOptions = optionCheck<WatchOptionsWith<boolean>>(
  'watch',
  // With any `after` that it cannot resume from, a subscription starts with a snapshot.
  { after: true, snapshot: is.boolean, signal: is.signal, counters: is.boolean, allowIncomplete: is.boolean },
  { cursor: 'after', since: 'after', from: 'after' },
)

export class Subscriptions {
  readonly #ports: WatchPorts
  readonly #retained = new RetainedChanges()
  readonly #memory = new SnapshotMemory()
  readonly starting: Set<Promise<unknown>>
  #reads = 0

  constructor(ports: WatchPorts) {
    this.#ports = ports
    this.starting = startingIn.get(ports.cluster) ?? new Set()
    startingIn.set(ports.cluster, this.starting)
  }

  /** A simulation must not skip time while this is true. */
  get isReading(): boolean {
    return this.#reads > 0
  }

  /** It takes at most half of the time until `dueAt`. */
  whenStarted(dueAt: number): Promise<unknown> {
    const { environment } = this.#ports
    return Promise.race([Promise.all(this.starting), environment.sleep((dueAt - environment.nowMs()) / 2)])
  }

  /** An internal subscription continues while the application leaves, and requests no read points. */
  watch<State>(
    actor: Actor,
    keys: string,
    options: WatchOptionsWith<boolean>,
    isInternal = false,
  ): Updates<State> {
    checkValue('watch: the second argument', keys, keysRule)
    checkOptions(options)
    const { calls, readPoints, access } = this.#ports
    const ports: SubscriptionPorts = {
      ...this.#ports,
      retained: this.#retained,
      memory: this.#memory,
      pointOf: (group: Group) =>
        calls.run(`${actor.type} watch`, keys, caller => readPoints.of(group, caller)),
      onRead: read => this.#onRead(read),
    }
    const subscribe = (signal: AbortSignal | undefined): Updates<State> =>
      generatorOf(new Subscription(ports, actor, keys, { ...options, signal }, isInternal))
    return access === undefined
      ? subscribe(options.signal)
      : whileAllowed(access(), options.signal, subscribe)
  }

  #onRead(read: Promise<void>): void {
    const { groups, freshness, environment } = this.#ports
    this.#reads += 1
    void read.then(() => this.#reads--)
    const { starting } = freshness.probe(groups.all[0])
    if (starting === undefined || groups.remoteClient !== undefined) return
    const started = Promise.race([read, starting.then(() => environment.sleep(snapshotWaitMs))])
    this.starting.add(started)
    void started.then(() => this.starting.delete(started))
  }
}

async function* updatesOf<State>(subscription: Subscription): Updates<State> {
  try {
    subscription.start()
    for (;;) {
      // The update is in no variable, so that the suspended generator retains no rows.
      if (subscription.advance()) yield subscription.take<State>()
      else if (subscription.isClosed) return
      else await subscription.changed()
    }
  } finally {
    subscription.end()
  }
}

function generatorOf<State>(subscription: Subscription): Updates<State> {
  const updates = updatesOf<State>(subscription)
  dropped.register(updates, subscription)
  // By itself, a generator would end only after the next change.
  const { return: end, throw: fail } = updates
  return Object.assign(updates, {
    return(value?: undefined) {
      subscription.close()
      return end.call(updates, value)
    },
    throw(error: unknown) {
      subscription.close()
      return fail.call(updates, error)
    },
  })
}
