/** One node inside an application: actors, their store, and a loop that runs their turns. It has no mesh. */
import type { AnyActorType, Placement } from '../actor.ts'

import { type Address, actorOf, address, type NodeId } from '../address.ts'
import { ChurnMap } from '../churn-map.ts'
import { milliseconds } from '../duration.ts'
import { Kernel } from '../kernel/kernel.ts'
import type { Answer } from '../kernel/ports.ts'
import { machineClock, monotonicMs } from '../node/clock.ts'
import { TurnLoop } from '../node/loop.ts'
import { MemoryStorage } from '../storage/memory.ts'
import { openSqlite } from '../storage/sqlite/sqlite.ts'
import { type Storage, StorageError } from '../storage/storage.ts'
import { copy } from './copy.ts'
import type { ActorDefinition, Handlers } from './define-actor.ts'
import { type ActorRef, AskError, returnedBy } from './ref.ts'

export interface SystemOptions {
  /** The folder of the store. Without it, everything is kept in memory and is gone at the end. */
  readonly data?: string
  /**
   * Actor types whose stored actors start at once, so that overdue timers fire. Other types start their actors with
   * the first reference to one. Types that only other actors send to must be listed here.
   */
  readonly actors?: readonly ActorDefinition[]
  /** How long `ask` waits; default 5,000. */
  readonly askTimeoutMs?: number
  /** Called when a `tell` or a timer throws, and when an actor starts again after an error. Default: prints it. */
  readonly onFailure?: (actor: Address, error: Error) => void
  /** Called when the store fails, which ends this system. Default: throws, which ends the process. */
  readonly onFatal?: (error: unknown) => void
}

const self = 'local' as NodeId
/** How many turns `close` spends on messages that were already told. */
const closingTurns = 1_000

export async function openSystem(options: SystemOptions = {}): Promise<System> {
  const storage: Storage = options.data === undefined ? new MemoryStorage() : openSqlite(options.data)
  const hole = storage.hole?.()
  if (hole !== undefined) {
    storage.close()
    throw new StorageError(
      `the write-ahead log in ${options.data} has lost acknowledged writes; restore a copy of the folder, or remove ${hole} to continue without them`,
    )
  }
  const system = new System(storage, options)
  for (const definition of options.actors ?? []) system.register(definition)
  return system
}

export class System {
  /** For inspection: `actors()`, `inspect()`, `deadLetters()`, `stats()`. */
  readonly kernel: Kernel
  readonly #onFatal: SystemOptions['onFatal']
  readonly #askTimeoutMs: number
  readonly #storage: Storage
  readonly #loop: TurnLoop
  readonly #types = new Map<string, AnyActorType>()
  readonly #asking = new ChurnMap<number, (answer: AskError) => void>()
  #asked = 0
  #open = true

  constructor(storage: Storage, options: SystemOptions) {
    const { onFailure = printFailure } = options
    this.#onFatal = options.onFatal
    this.#askTimeoutMs = milliseconds('askTimeoutMs', options.askTimeoutMs ?? 5_000)
    this.#storage = storage
    this.#loop = new TurnLoop(monotonicMs, error => this.#fatal(error))
    const identity = storage.identity() ?? this.#firstIdentity()
    this.kernel = new Kernel({
      node: self,
      incarnation: identity.incarnation,
      amnesiac: identity.amnesiac,
      storage,
      clock: machineClock,
      random: Math.random,
      // There is no other node. A message to one is lost, as on a mesh that cannot reach it.
      transmit: (_peer, envelopes) => {
        for (const envelope of envelopes) this.kernel.deadLetter(envelope, 'unreachable')
      },
      wake: this.#loop.wake,
      activate: id => this.#activate(id),
      observer: { failed: onFailure, refused: onFailure },
      limits: { stoppedGroups: Number.POSITIVE_INFINITY },
    })
    this.#loop.run(this.kernel)
  }

  /** A reference to an actor. The actor begins to exist with the first message to it. */
  actor<H extends Handlers>(definition: ActorDefinition<H>, name: string): ActorRef<H> {
    if (name === '') throw new TypeError('an actor needs a name')
    this.register(definition)
    const to = address(self, definition.type, name)
    return {
      address: to,
      tell: (type, ...[args]) => {
        this.#assertOpen()
        this.kernel.tell(to, { type, args: copy(args, 'args of ', type) })
      },
      ask: (type, ...[args]) => this.#ask(to, type, args),
    }
  }

  /** Makes an actor type known, and starts its stored actors. */
  register(definition: ActorDefinition): void {
    this.#assertOpen()
    const { type, actor } = definition
    const known = this.#types.get(type)
    if (known === actor) return
    if (known !== undefined) throw new TypeError(`two definitions have the type ${type}`)
    this.#types.set(type, actor)
    this.kernel.startStored()
  }

  /** Handles the messages that were already told, then closes the store. Asks that are still unanswered fail. */
  async close(): Promise<void> {
    if (!this.#open) return
    this.#loop.stop()
    for (let i = 0; i < closingTurns && this.kernel.nextTurnAt() <= monotonicMs(); i++) this.kernel.turn()
    this.#end('the system was closed')
  }

  /** The reply's type is the handler's. The compiler cannot follow it through the mailbox. */
  #ask<Reply>(to: Address, type: string, args: unknown): Promise<Reply> {
    this.#assertOpen()
    return new Promise((resolve, reject) => {
      // An error here rejects the promise before anybody waits.
      const message = { type, args: copy(args, 'args of ', type) }
      const number = ++this.#asked
      this.#asking.set(number, reject)
      const done = (answer: Answer): void => {
        this.#asking.delete(number)
        try {
          resolve(returnedBy(to, type, answer, this.kernel.trouble(actorOf(to))) as Reply)
        } catch (error) {
          reject(error)
        }
      }
      this.kernel.ask(to, message, this.#askTimeoutMs, done)
    })
  }

  /** Each actor is its own group, so one that keeps failing does not affect the others. */
  #activate(id: string): Placement | undefined {
    const slash = id.indexOf('/')
    const type = this.#types.get(id.slice(0, slash))
    return type && { type, name: id.slice(slash + 1), group: id }
  }

  #firstIdentity(): { incarnation: string; amnesiac: boolean } {
    const random = Math.random().toString(36).slice(2, 10)
    const identity = { cluster: 'local', node: self, incarnation: `1-${random}`, amnesiac: false }
    this.#storage.setIdentity(identity)
    return identity
  }

  #fatal(error: unknown): void {
    this.#end('the store failed')
    if (this.#onFatal === undefined) throw error
    this.#onFatal(error)
  }

  #end(why: string): void {
    this.#open = false
    this.#loop.stop()
    for (const reject of this.#asking.values()) reject(new AskError(why, false))
    this.#asking.clear()
    this.#storage.close()
  }

  #assertOpen(): void {
    if (!this.#open) throw new Error('the system is closed')
  }
}

function printFailure(actor: Address, error: Error): void {
  console.error(`actor ${actor} failed:`, error)
}
