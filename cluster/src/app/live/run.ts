/** Calls a query function until its reads form a snapshot (SPEC.md, LQ1), and reports when it reads its caller (LQ4). */
import { Unavailable } from '../../client/errors.ts'
import { asBody } from '../calls/nested-calls.ts'
import { NewerState } from '../model/actors/row.ts'
import type { Ticket } from '../watch/freshness.ts'
import { databaseOf } from './database.ts'
import type { LiveCaller } from './definition.ts'
import { type Api, type Call, invoke } from './outcomes.ts'
import { Pass, type PassPorts } from './pass.ts'

/** The encoded `Outcome`, or what the function has thrown. */
export type Returned = string | { readonly error: unknown }

const maxPasses = 6
const timeoutTicks = 10

export class Run {
  pass: Pass
  readonly #onReadCaller: () => void
  readonly #ports: PassPorts
  readonly #aborted = Promise.withResolvers<Returned>()
  #ticks = 0

  constructor(ports: PassPorts, onReadCaller: () => void) {
    this.#onReadCaller = onReadCaller
    this.#ports = ports
    this.pass = new Pass(ports)
  }

  abort(reason: string): void {
    this.pass.failure ??= new Unavailable(reason)
    this.#aborted.resolve('')
  }

  onTick(): void {
    if (++this.#ticks > timeoutTicks) this.abort(`it has not returned within ${timeoutTicks} seconds`)
  }

  /** Calls `publish` directly after the check, so that no change can fall between them. Throws if there is no result. */
  async execute(
    api: Api,
    call: Call,
    caller: LiveCaller,
    publish: (returned: Returned, snapshotAt: 'now' | Ticket) => void,
  ): Promise<void> {
    const { cluster, registry } = this.#ports.wiring
    for (let count = 0; count < maxPasses; count++) {
      const { pass } = this
      const running = asBody(
        cluster,
        () => invoke(api, 'query', call, databaseOf(pass, registry), this.#observe(caller)),
        true,
      )
      const returned = await Promise.race([
        running.catch((error: unknown) => ({ error })),
        this.#aborted.promise,
      ])
      pass.close()
      if (pass.failure === undefined) await pass.verify()
      if (pass.failure !== undefined) throw pass.failure
      // During a deployment, the page keeps its result until it reaches a process with the new code.
      if (typeof returned !== 'string' && returned.error instanceof NewerState) throw returned.error
      const snapshotAt = pass.snapshotAt()
      if (snapshotAt !== undefined) return publish(returned, snapshotAt)
      this.pass = pass.next()
    }
    throw new Unavailable(
      `it has read other changing rows in each of ${maxPasses} attempts: if a range depends on the time, use db.now`,
    )
  }

  /** The target is empty, because `util.inspect` bypasses the traps. */
  #observe(caller: LiveCaller): LiveCaller {
    const read = (): LiveCaller => {
      this.#onReadCaller()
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
