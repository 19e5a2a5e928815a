/** Passes an outbox on, and keeps the sent messages of some types during one event. */
import { newestClusterVersion } from '@synod/runtime/host'
import {
  type Address,
  linkTimeoutMs,
  type NodeId,
  type Outbox,
  type StateEffect,
} from '@synod/runtime/protocol'

type Fields = Readonly<Record<string, unknown>>

export class Overheard implements Outbox {
  messages: Fields[] = []
  readonly #types: readonly unknown[]
  #out: Outbox | undefined

  constructor(...types: readonly string[]) {
    this.#types = types
  }

  through(out: Outbox): Outbox {
    this.#out = out
    if (this.messages.length > 0) this.messages = []
    return this
  }

  get clusterVersion(): number {
    return this.#real.clusterVersion ?? newestClusterVersion
  }

  get delays(): Outbox['delays'] {
    return this.#real.delays
  }

  send(to: Address, message: unknown, dedupKey?: string | number): void {
    if (this.#types.includes((message as Fields).type)) this.messages.push(message as Fields)
    this.#real.send(to, message, dedupKey)
  }
  linkTimeoutMs = (node: NodeId): number => linkTimeoutMs(this.#real, node)
  reply: Outbox['reply'] = (request, result) => this.#real.reply(request, result)
  save: Outbox['save'] = (key, value, options) => this.#real.save(key, value, options)
  erase: Outbox['erase'] = key => this.#real.erase(key)
  read = (key: string): unknown => this.#real.read?.(key)
  state = (effect: StateEffect): void => this.#real.state(effect)
  setTimer: Outbox['setTimer'] = (name, delayMs) => this.#real.setTimer(name, delayMs)
  cancelTimer: Outbox['cancelTimer'] = name => this.#real.cancelTimer(name)
  random: Outbox['random'] = () => this.#real.random()
  note: Outbox['note'] = (name, attributes) => this.#real.note(name, attributes)
  concerns = (transaction: unknown, slot: number, step: string) =>
    this.#real.concerns?.(transaction, slot, step)

  get #real(): Outbox {
    if (this.#out === undefined) throw new Error('an outbox is used during an event only')
    return this.#out
  }
}
