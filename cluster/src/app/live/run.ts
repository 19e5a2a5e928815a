/** Calls a query function until its reads form a snapshot (SPEC.md, LQ1), and reports when it reads its caller (LQ4). */
import { Unavailable } from '../../client/errors.ts'
import type { Wiring } from '../application/wiring.ts'
import { Pace } from '../budget/time-slices.ts'
import { asBody } from '../calls/nested-calls.ts'
import { NewerState } from '../model/actors/row.ts'
import { databaseOf } from '../snapshots/database.ts'
import { Pass, type PassPorts } from '../snapshots/pass.ts'
import type { Ticket } from '../watch/freshness.ts'
import type { LiveCaller } from './definition.ts'
import { type Api, type Call, invoke } from './outcomes.ts'
import type { Lane } from './scheduler.ts'
import type { Validations } from './validations.ts'

/** The encoded `Outcome`, or what the function has thrown. */
export type Returned = string | { readonly error: unknown }

export interface RunOwner {
  readonly lane: Lane
  readonly validations: Validations
  onReadCaller(): void
  /** The run waits for its next time slice, or for its validation. */
  onWait(): void
}

const maxPasses = 6
const timeoutTicks = 10

export class Run {
  pass: Pass
  hasTimedOut = false
  readonly #owner: RunOwner
  readonly #wiring: Wiring
  readonly #aborted = Promise.withResolvers<Returned>()
  #ticks = 0

  constructor(wiring: Wiring, ports: PassPorts, owner: RunOwner) {
    this.#owner = owner
    this.#wiring = wiring
    this.pass = new Pass(ports)
  }

  abort(reason: string): void {
    this.pass.failure ??= new Unavailable(reason)
    this.#aborted.resolve('')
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
    const { cluster, registry, listPorts: lists, pacer } = this.#wiring
    const { lane, validations, onWait } = this.#owner
    for (let count = 0; count < maxPasses; count++) {
      const { pass } = this
      const pace = new Pace(pacer.functions, { onPause: onWait })
      const db = databaseOf(pass, { registry, lists }, pace)
      const running = asBody(
        cluster,
        pace,
        () =>
          invoke(api, 'query', call, db, this.#observe(caller), args =>
            validations.admit(args, { lane, pace, onWait }),
          ),
        true,
      )
      const returned = await Promise.race([
        running.catch((error: unknown) => ({ error })),
        this.#aborted.promise,
      ])
      pass.close()
      pace.close(0)
      if (pass.failure === undefined) await pass.verify()
      if (pass.failure !== undefined) throw pass.failure
      // During a deployment, the page keeps its result until it reaches a process with the new code.
      if (typeof returned !== 'string' && returned.error instanceof NewerState) throw returned.error
      const acceptsSkew = count === maxPasses - 1 && api.functions.get(call.name)?.alwaysConsistent !== true
      const snapshotAt = pass.snapshotAt(acceptsSkew)
      if (snapshotAt !== undefined) return publish(returned, snapshotAt)
      this.pass = pass.next()
    }
    throw new Unavailable(
      `it has read other changing rows in each of ${maxPasses} attempts: if a range depends on the time, use db.now. If the rows lie in several replication groups, give their keys one prefix`,
    )
  }

  /** The target is empty, because `util.inspect` bypasses the traps. */
  #observe(caller: LiveCaller): LiveCaller {
    const read = (): LiveCaller => {
      this.#owner.onReadCaller()
      return caller
    }
    return new Proxy({} as LiveCaller, {
      get(_, name) {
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
