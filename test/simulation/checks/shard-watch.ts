/**
 * Watches the commands that the members of a shard apply. An abort must leave a tombstone, so that a closed attempt
 * gets no vote (TX7). The group's clock must not be faster than time (RM11). A machine that throws only fails its
 * command, so violations are kept until `check` throws them.
 */
import type { ApplyContext, StateMachine } from '@synod/actors'
import { assert } from '@synod/runtime/protocol'
import { tombstoneMs } from '../../../actors/src/transactions/apply-forget.ts'
import type { Command, PrepareShare, Result } from '../../../actors/src/transactions/commands.ts'
import type { Attempt } from '../../../actors/src/transactions/messages.ts'

interface Closed extends Attempt {
  readonly index: number
  readonly timeMs: number
}

/** Longer than the time between a command's stamp and its apply, but shorter than a clock's jumps. */
const stampedWithinMs = 60_000

export class ShardWatch {
  readonly #closed = new Map<string, Closed>()
  /** By group: how far its clock was ahead of the simulation's at the first command. */
  readonly #aheadMs = new Map<string, number>()
  readonly #now: () => number
  #broken: string | undefined

  constructor(now: () => number) {
    this.#now = now
  }

  /** The state machine of one member, with the watch. */
  on(node: string, group: string, machine: StateMachine<unknown>): StateMachine<unknown> {
    const member = `${node} ${group}`
    return {
      ...machine,
      apply: (store, given, context) => {
        this.#timed(group, context)
        const command = given as Command
        const result = machine.apply(store, command, context)
        if (command.type === 'prepare') this.#voted(member, command, result as Result, context)
        if (command.type === 'finish') {
          for (const attempt of command.abort) this.#close(member, attempt, context)
        }
        return result
      },
    }
  }

  check(): void {
    assert(this.#broken === undefined, this.#broken ?? '')
  }

  #timed(group: string, { index, timeMs }: ApplyContext): void {
    const aheadMs = timeMs - this.#now()
    const atFirst = this.#aheadMs.get(group)
    if (atFirst === undefined) this.#aheadMs.set(group, aheadMs)
    else if (aheadMs > atFirst + stampedWithinMs)
      this.#broken ??= `RM11: at ${index} the clock of ${group} is ${Math.round(aheadMs - atFirst)} ms ahead of time`
  }

  #close(member: string, { tx, attempt }: Attempt, { index, timeMs }: ApplyContext): void {
    const key = `${member} ${tx}`
    if ((this.#closed.get(key)?.attempt ?? 0) >= attempt) return
    this.#closed.set(key, { tx, attempt, index, timeMs })
  }

  #voted(member: string, { tx, attempt }: PrepareShare, result: Result, context: ApplyContext): void {
    if (result === null || !('vote' in result) || result.vote !== 'yes') return
    const closed = this.#closed.get(`${member} ${tx}`)
    // After a restart, a member applies the commands before the abort again.
    if (closed === undefined || closed.attempt < attempt || closed.index > context.index) return
    if (context.timeMs >= closed.timeMs + tombstoneMs) return
    this.#broken ??= `TX7: ${member} votes yes at ${context.index} for attempt ${attempt} of ${tx}, aborted at ${closed.index}`
  }
}
