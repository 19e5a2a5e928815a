/** Calls a query function until its reads form a snapshot (SPEC.md, LQ1), and reports when it reads its caller (LQ4). */

import { Unavailable } from '@synod/cluster/client/errors.ts'
import type { Wiring } from '../application/wiring.ts'
import { Pace } from '../data/budget/time-slices.ts'
import type { CallMeter } from '../data/calls/function-stats.ts'
import { asBody } from '../data/calls/nested-calls.ts'
import type { Database } from '../data/model/reads.ts'
import { needsNewerCode } from '../data/queries/readable.ts'
import { databaseOf } from '../data/snapshots/database.ts'
import { Pass, type PassPorts } from '../data/snapshots/pass.ts'
import type { Ticket } from '../data/watch/freshness.ts'
import type { LiveCaller } from './definition.ts'
import { type Api, type Call, invoke } from './outcomes.ts'
import type { Lane } from './scheduler.ts'
import type { Validations } from './validations.ts'

/** The encoded `Outcome`, or what the function has thrown. */
export type Returned = string | { readonly error: unknown }

export interface RunOwner {
  readonly lane: Lane
  readonly validations: Validations
  /** The number of commits that the endpoint has received. */
  position(): number
  /** [LQ20] Undefined unless the run must wait for other ones. */
  meet(): Promise<void> | undefined
  onReadCaller(): void
  /** The run waits for its next time slice, or for its validation. */
  onWait(): void
}

const maxPasses = 6
/** The remaining passes serve only the query's own snapshot. */
const maxMeetingPasses = 3
const timeoutTicks = 10

export type RunPorts = Pick<Wiring, 'registry' | 'listPorts' | 'freshness' | 'pacer' | 'cluster'>

export class Run {
  pass: Pass
  /** When the last pass started. */
  startPosition: number
  hasTimedOut = false
  hasReadExpiry = false
  /** Set before `execute`, if the application counts its functions. */
  usage: CallMeter | undefined
  readonly #owner: RunOwner
  readonly #wiring: RunPorts
  readonly #aborted = Promise.withResolvers<Returned>()
  #ticks = 0

  constructor(wiring: RunPorts, ports: PassPorts, owner: RunOwner) {
    this.#owner = owner
    this.#wiring = wiring
    this.pass = new Pass(ports)
    this.startPosition = owner.position()
  }

  abort(reason: string): void {
    this.pass.failure ??= new Unavailable(reason)
    this.#aborted.resolve('')
  }

  abandon(): void {
    if (this.usage) this.usage.isAbandoned = true
    this.abort('it has no subscribers')
  }

  onTick(): void {
    if (++this.#ticks <= timeoutTicks) return
    this.hasTimedOut = true
    this.abort(`it has not returned within ${timeoutTicks} seconds`)
  }

  /** Calls `publish` directly after the check, so that no change can fall between them. Throws if there is no result. */
  async execute(
    api: Api,
    call: Call,
    caller: LiveCaller,
    publish: (returned: Returned, snapshotAt: 'now' | Ticket) => void,
  ): Promise<void> {
    const { registry, listPorts: lists } = this.#wiring
    for (let count = 0, hasMet = false; count < maxPasses; count++) {
      if (count > 0) {
        if (this.usage) this.usage.retries += 1
        this.pass = this.pass.next()
        this.startPosition = this.#owner.position()
      }
      const { pass } = this
      const pace = new Pace(this.#wiring.pacer.functions, { onPause: this.#owner.onWait })
      const returned = await this.#invoke(
        api,
        call,
        caller,
        databaseOf(pass, { registry, lists }, pace, this.usage),
        pace,
      )
      pass.close()
      if (pass.failure === undefined) await pass.verify()
      const mayMeet: boolean =
        count < maxMeetingPasses && pass.sources.size === 1 && !(hasMet && pass.isAsOfStart)
      const meeting: Promise<void> | undefined =
        mayMeet && pass.failure === undefined ? this.#owner.meet() : undefined
      hasMet = meeting !== undefined
      if (hasMet) await meeting
      this.#requireResult(returned)
      const snapshotAt = pass.snapshotAt()
      if (snapshotAt === 'now' || (!hasMet && snapshotAt !== undefined)) return publish(returned, snapshotAt)
    }
    throw new Unavailable(
      `it has read other changing rows in each of ${maxPasses} attempts: if the rows lie in several replication groups, give their keys one prefix`,
    )
  }

  async #invoke(api: Api, call: Call, caller: LiveCaller, db: Database, pace: Pace): Promise<Returned> {
    const { lane, validations, onWait } = this.#owner
    const running = asBody(
      this.#wiring.cluster,
      pace,
      () =>
        invoke(
          api,
          'query',
          call,
          db,
          this.#observe(caller),
          args => validations.admit(args, { lane, pace, onWait }),
          this.usage,
        ),
      true,
    )
    const returned = await Promise.race([
      running.catch((error: unknown) => ({ error })),
      this.#aborted.promise,
    ])
    pace.close(0)
    return returned
  }

  #requireResult(returned: Returned): void {
    if (this.pass.failure !== undefined) throw this.pass.failure
    // During a deployment, the page keeps its result until it reaches a process with the new code.
    if (typeof returned !== 'string' && needsNewerCode(returned.error)) throw returned.error
  }

  /** The target is empty, because `util.inspect` bypasses the traps. */
  #observe(caller: LiveCaller): LiveCaller {
    const read = (): LiveCaller => {
      this.#owner.onReadCaller()
      return caller
    }
    return new Proxy({} as LiveCaller, {
      get: (_, name) => {
        this.hasReadExpiry ||= name === 'expiresAt'
        const value: unknown = Reflect.get(read(), name)
        return typeof value === 'function' ? value.bind(caller) : value
      },
      has: (_, name) => name in read(),
      ownKeys: () => Reflect.ownKeys(read()),
      getPrototypeOf: () => Reflect.getPrototypeOf(read()),
      getOwnPropertyDescriptor(_, name) {
        const descriptor = Reflect.getOwnPropertyDescriptor(read(), name)
        return descriptor && { ...descriptor, configurable: true }
      },
    })
  }
}
