/**
 * A client of a replicated object, for code outside the actors. It works through any node: it finds the leader, retries
 * until the deadline, and numbers its commands so that each runs once.
 */

import {
  type Address,
  decode,
  encode,
  flawOf,
  flawText,
  milliseconds,
  type NodeId,
} from '@synod/runtime/protocol'
import { replicaAddress } from '../../replicated/group.ts'
import type { OnceAnswer, OnceRequest } from './once-leader.ts'
import type { Definition, Replicated } from './replicated.ts'

/** The way of a host to send requests to actors: a running node, or a node of a simulation. */
export interface Asker {
  ask(to: Address, message: unknown, timeoutMs: number): Promise<Asked>
  /** Set if time and randomness do not come from the machine. */
  readonly outside?: Outside
}
export interface Outside {
  /** Milliseconds since any origin. */
  nowMs(): number
  sleep(ms: number): Promise<void>
  /** A name that nobody else has or has ever had. */
  unique(): string
}
type Asked =
  | { readonly outcome: 'answered'; readonly result: unknown }
  | { readonly outcome: 'refused'; readonly reason: string }
  /** With a reason: there is an answer, but it cannot be sent. */
  | { readonly outcome: 'timeout'; readonly reason?: string }

export interface ClientOptions {
  /** The limit for one command or query, over all its attempts. 10,000 by default, at most 600,000. */
  readonly timeoutMs?: number
  /** @deprecated Has no effect: clients of the first release needed a name. */
  readonly session?: string
}

/** The handler threw. This is definite: nothing was changed. */
export class CommandFailed extends Error {
  override readonly name = 'CommandFailed'
}
/** No answer arrived in time. If `definite`, no node accepted the command. Otherwise it may still run, once. */
export class NoAnswer extends Error {
  override readonly name = 'NoAnswer'
  readonly definite: boolean
  constructor(message: string, definite = false) {
    super(message)
    this.definite = definite
  }
}

/** The handler's parameters after the store: one argument, or none. */
type Args<Handler> = Handler extends (store: never, ...rest: infer Rest) => unknown
  ? Rest extends [infer One, ...unknown[]]
    ? [args: One]
    : []
  : never
type Result<Handler> = Handler extends (...args: never) => infer R ? R : never

const machine: Outside = {
  nowMs: () => performance.now(),
  sleep: ms => new Promise(resolve => setTimeout(resolve, ms)),
  unique: () => crypto.randomUUID(),
}

const mostMs = 600_000
const attemptMs = 1_000
const pauseMs = 50

export class ReplicaClient<D extends Definition> {
  readonly #object: Replicated<D>
  readonly #asker: Asker
  readonly #outside: Outside
  /** Created here and never stored, so that another life of this process has another session. */
  readonly #session: string
  readonly #timeoutMs: number
  readonly #open = new Set<number>()
  #sequence = 0
  #leader: NodeId
  #turn = 0

  constructor(object: Replicated<D>, asker: Asker, { timeoutMs = 10_000 }: ClientOptions = {}) {
    this.#object = object
    this.#asker = asker
    this.#outside = asker.outside ?? machine
    this.#session = this.#outside.unique()
    this.#timeoutMs = milliseconds('timeoutMs', timeoutMs, { most: mostMs })
    this.#leader = object.group.preferred
  }

  /** Runs the command once. Throws `CommandFailed`, `NoAnswer`, or a `TypeError` for arguments that cannot be sent. */
  async command<K extends keyof D['commands'] & string>(
    name: K,
    ...[args]: Args<D['commands'][K]>
  ): Promise<Result<D['commands'][K]>> {
    const kept = keptArgs(name, args)
    const sequence = ++this.#sequence
    this.#open.add(sequence)
    try {
      const firstIncomplete = Math.min(...this.#open)
      const command = { name, args: kept, session: this.#session, sequence, firstIncomplete }
      return (await this.#ask({ type: 'command', ...command })) as Result<D['commands'][K]>
    } finally {
      this.#open.delete(sequence)
    }
  }

  /** The result reflects every command that was answered before the query. */
  async query<K extends keyof D['queries'] & string>(
    name: K,
    ...[args]: Args<D['queries'][K]>
  ): Promise<Result<D['queries'][K]>> {
    return (await this.#ask({ type: 'query', name, args: keptArgs(name, args) })) as Result<D['queries'][K]>
  }

  async #ask(request: OnceRequest): Promise<unknown> {
    const end = this.#outside.nowMs() + this.#timeoutMs
    let [mayRun, why] = [false, '']
    for (let left = this.#timeoutMs; left > 0; left = end - this.#outside.nowMs()) {
      const door = replicaAddress(this.#leader, this.#object.group.group)
      const answer = await this.#asker.ask(door, request, Math.min(left, attemptMs))
      mayRun ||= answer.outcome !== 'refused'
      if (answer.outcome === 'answered') {
        const told = answer.result as OnceAnswer
        // On the leader's own node, the result is the very object that is stored there. So make a copy.
        if (told.type === 'result') return decode(encode(told.result))
        if (told.type === 'failed') throw new CommandFailed(told.failed)
        if (told.leader !== undefined && told.leader !== this.#leader) {
          this.#leader = told.leader
          continue
        }
      }
      if (answer.outcome === 'timeout' && answer.reason !== undefined) {
        throw new NoAnswer(
          `the result of ${request.name} ${answer.reason}: it may be too large; request less data`,
        )
      }
      why = answer.outcome === 'refused' ? answer.reason : 'no response, or no leader'
      this.#tryAnother()
      await this.#outside.sleep(Math.max(0, Math.min(pauseMs, end - this.#outside.nowMs())))
    }
    const { group } = this.#object.group
    throw new NoAnswer(
      `${group} did not respond to ${request.name} within ${this.#timeoutMs} ms (${why})`,
      !mayRun,
    )
  }

  #tryAnother(): void {
    const { members } = this.#object.group
    this.#leader = members[this.#turn++ % members.length] ?? this.#leader
  }
}

/** A copy, so that later changes by the caller have no effect, even if the command is retried. */
function keptArgs(name: string, args: unknown): unknown {
  const flaw = flawOf(args, 'data')
  if (flaw !== undefined) throw new TypeError(flawText(`args of ${name}`, flaw))
  return decode(encode(args))
}
