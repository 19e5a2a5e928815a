/**
 * The outbox handed to every actor. It holds the effects of one event until the kernel merges them into the turn, or
 * drops them because the actor threw. One object serves all events.
 */
import { assert, type Json, type KeyRange, type Outbox, type Request, type SaveOptions } from '../actor.ts'
import type { Address, NodeId } from '../address.ts'
import { newestClusterVersion } from '../cluster-version.ts'
import type { NodeDelays } from '../delays.ts'
import type { StateEffect } from '../state-files/state-files.ts'
import type { Write } from '../storage/storage.ts'
import type { Cell } from './cell.ts'
import type { DelayMonitor } from './delay-monitor.ts'
import { deepFreeze } from './freeze.ts'
import type { Gate } from './gate.ts'
import { readThrough } from './overlay.ts'
import type { KernelPorts } from './ports.ts'
import { RecentSends, type RecentSendsPorts } from './recent-sends.ts'

export interface Note {
  readonly actor: Address
  readonly name: string
  readonly attributes: Readonly<Record<string, Json>>
}
export interface Reply {
  readonly request: Request
  readonly result: unknown
}
export interface TimerChange {
  readonly name: string
  /** Undefined: the timer is cancelled. */
  readonly delayMs: number | undefined
}

type OutboxPorts = Pick<KernelPorts, 'random' | 'clusterVersion' | 'recorder' | 'freeze' | 'storage'> &
  RecentSendsPorts

const nothing = Object.freeze({})

export class EffectBuffer implements Outbox {
  /** Parallel arrays of addresses and messages, which save an object per message. */
  readonly sendTo: Address[] = []
  readonly sendMessage: unknown[] = []
  readonly replies: Reply[] = []
  readonly writes: Write[] = []
  readonly timers: TimerChange[] = []
  readonly notes: Note[] = []
  readonly stateEffects: StateEffect[] = []
  /** Whether the actor's messages must wait for `writes`. */
  closesGate = false
  #cell: Cell | undefined = undefined
  readonly #gate: Gate
  readonly #monitor: DelayMonitor
  readonly #ports: OutboxPorts
  readonly #freeze: boolean
  readonly #recentSends: RecentSends
  readonly #recorder: OutboxPorts['recorder']

  constructor(ports: OutboxPorts, gate: Gate, monitor: DelayMonitor) {
    this.#gate = gate
    this.#monitor = monitor
    this.#ports = ports
    this.#recentSends = new RecentSends(ports)
    this.#freeze = ports.freeze === true
    this.#recorder = ports.recorder
  }

  get clusterVersion(): number {
    return this.#ports.clusterVersion?.() ?? newestClusterVersion
  }

  get delays(): NodeDelays | undefined {
    return this.#monitor.delays
  }

  open(cell: Cell): void {
    this.#cell = cell
  }

  close(): void {
    this.#cell = undefined
  }

  /** Whether there are effects other than messages. */
  get hasRareEffects(): boolean {
    return (
      this.writes.length +
        this.timers.length +
        this.replies.length +
        this.notes.length +
        this.stateEffects.length >
      0
    )
  }

  /** Forgets the effects, after they were merged or the actor threw. */
  clear(): void {
    empty(this.sendTo)
    empty(this.sendMessage)
    empty(this.replies)
    empty(this.writes)
    this.closesGate = false
    empty(this.timers)
    empty(this.notes)
    empty(this.stateEffects)
  }

  linkTimeoutMs(node: NodeId): number {
    return this.#ports.linkTimeoutMs?.(node) ?? 0
  }

  send(to: Address, message: unknown, dedupKey?: string | number): void {
    if (this.#cell === undefined) this.#owner()
    if (dedupKey !== undefined && this.#recentSends.isDuplicate(this.#owner().address, to, message, dedupKey))
      return
    if (this.#freeze) deepFreeze(message)
    this.sendTo.push(to)
    this.sendMessage.push(message)
  }

  reply(request: Request, result: unknown): void {
    this.#owner()
    if (this.#freeze) deepFreeze(result)
    this.replies.push({ request, result })
  }

  save(key: string, value: unknown, options?: SaveOptions): void {
    const actor = this.#owner().id
    assert(typeof key === 'string', 'the key of a row must be a string')
    if (this.#freeze) deepFreeze(value)
    this.writes.push({ actor, key, value })
    this.closesGate ||= options?.closesGate !== false
  }

  erase(key: string | KeyRange): void {
    this.writes.push({ actor: this.#owner().id, erase: key })
    this.closesGate = true
  }

  read(key: string): unknown {
    const { id } = this.#owner()
    return readThrough(this.#ports.storage.rows(id), [...this.#gate.pendingWrites(id), ...this.writes]).get(
      key,
    )
  }

  state(effect: StateEffect): void {
    this.#owner()
    this.stateEffects.push(effect)
  }

  setTimer(name: string, delayMs: number): void {
    const least = this.#owner().status === 'running' ? 0 : Number.NEGATIVE_INFINITY
    assert(
      typeof delayMs === 'number' && delayMs >= least,
      `the delay of timer ${name} must be a number from 0, not ${String(delayMs)}`,
    )
    this.timers.push({ name, delayMs })
  }

  cancelTimer(name: string): void {
    this.#owner()
    this.timers.push({ name, delayMs: undefined })
  }

  random(): number {
    return this.#ports.random()
  }

  note(name: string, attributes: Readonly<Record<string, Json>> = nothing): void {
    const actor = this.#owner().address
    this.#recorder?.note(actor, name, attributes)
    this.notes.push({ actor, name, attributes })
  }

  concerns(transaction: unknown, slot: number, step: string): void {
    this.#recorder?.concerns(this.#owner().address, transaction, slot, step)
  }

  changed(transaction: string, key: string, before: Json | undefined, after: Json | undefined): void {
    this.#recorder?.changed(this.#owner().address, transaction, key, before, after)
  }

  /** Keeps an outbox from being used after its call, when effects would go under another actor's name. */
  #owner(): Cell {
    assert(this.#cell !== undefined, 'an outbox must not be used outside the call it was handed to')
    return this.#cell
  }
}

/**
 * Pops one by one. Setting the length calls into the engine and frees the memory, which takes ten times as long for a
 * few effects.
 */
function empty(list: unknown[]): void {
  while (list.length > 0) list.pop()
}
