/** A leader side's outbox wraps its host actor's. It prefixes timer names, and batches each event's proposals and tokens. */

import {
  type Address,
  type Json,
  linkTimeoutMs,
  type NodeId,
  type Outbox,
  type Request,
} from '@synod/runtime/protocol'
import { marked } from './cut-mark.ts'
import type { Endorsement } from './endorsement.ts'
import { clusterVersionOf } from './machine-host.ts'
import { type RelayRoutes, sendRouted } from './relay-routes.ts'
import type { LeaderOutbox } from './state-machine.ts'

const timerPrefix = 'leader/'

/** The name that the leader side gave a timer, or undefined if the timer is not one of its own. */
export function leaderTimer(name: string): string | undefined {
  return name.startsWith(timerPrefix) ? name.slice(timerPrefix.length) : undefined
}

export class HostedLeaderOutbox implements LeaderOutbox<unknown> {
  readonly commands: unknown[] = []
  readonly tokens: number[] = []
  endorsed: [token: number, Endorsement][] | undefined
  readonly timeMs: number
  readonly #out: Outbox
  readonly #timers: Set<string>
  readonly #routes: RelayRoutes | undefined
  readonly #cut: number | undefined

  /** `timers`: the armed timers, which the host keeps so that it can cancel them. `cut`: marks each message. */
  constructor(out: Outbox, timeMs: number, timers: Set<string>, routes?: RelayRoutes, cut?: number) {
    this.#out = out
    this.#routes = routes
    this.#cut = cut
    this.timeMs = timeMs
    this.#timers = timers
  }

  get clusterVersion(): number {
    return clusterVersionOf(this.#out)
  }

  propose(command: unknown): void {
    this.commands.push(command)
  }

  confirm(token: number, endorsement?: Endorsement): void {
    if (endorsement === undefined) this.tokens.push(token)
    else {
      this.endorsed ??= []
      this.endorsed.push([token, endorsement])
    }
  }

  linkTimeoutMs(node: NodeId): number {
    return linkTimeoutMs(this.#out, this.#routes?.over.get(node) ?? node)
  }

  send(to: Address, message: unknown, dedupKey?: string | number): void {
    const sent = marked(message, this.#cut)
    if (this.#routes === undefined) this.#out.send(to, sent, dedupKey)
    else sendRouted(this.#routes, this.#out, to, sent, dedupKey)
  }

  reply(request: Request, result: unknown): void {
    this.#out.reply(request, result)
  }

  setTimer(name: string, delayMs: number): void {
    this.#timers.add(name)
    this.#out.setTimer(timerPrefix + name, delayMs)
  }

  cancelTimer(name: string): void {
    if (this.#timers.delete(name)) this.#out.cancelTimer(timerPrefix + name)
  }

  cancelAllTimers(): void {
    for (const name of this.#timers) this.#out.cancelTimer(timerPrefix + name)
    this.#timers.clear()
  }

  random(): number {
    return this.#out.random()
  }

  note(name: string, attributes?: Readonly<Record<string, Json>>): void {
    this.#out.note(name, attributes)
  }
}
