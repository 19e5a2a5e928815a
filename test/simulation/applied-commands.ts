/**
 * Checks the commands that the members of a group apply: agreement (the same command, time and result at each index)
 * and validity (every command was proposed). It wraps the state machine, so it is independent of the protocol, and
 * finds a violation as soon as it occurs.
 */
import type { StateMachine } from '@synod/actors'
import { assert, StorageError } from '@synod/runtime/protocol'

interface Applied {
  readonly command: string
  readonly timeMs: number
  readonly result: string
  readonly by: string
}
/** A command applied in an uncommitted turn. A crash before the commit discards it. */
interface Staged {
  readonly run: number
  readonly index: number
  readonly name: string
  readonly applied: Applied
}

export class AppliedCommands<Command, Result, State, Message> {
  readonly #machine: StateMachine<Command, Result, State, Message>
  readonly #nameOf: (command: Command) => string
  readonly #proposed = new Set<string>()
  readonly #staged = new Map<string, Staged[]>()
  readonly #applied: (Applied | undefined)[] = []
  readonly #names = new Set<string>()

  constructor(machine: StateMachine<Command, Result, State, Message>, nameOf: (command: Command) => string) {
    this.#machine = machine
    this.#nameOf = nameOf
  }

  get applied(): number {
    return Math.max(0, this.#applied.length - 1)
  }

  /** Whether some command was chosen at more than one index. */
  get repeated(): boolean {
    return this.applied > this.#names.size
  }

  /** Called before a client sends this command. */
  proposes(command: Command): void {
    this.#proposed.add(this.#nameOf(command))
  }

  /** The state machine of one member. `run` changes with each restart of its node. */
  on(node: string, run: () => number): StateMachine<Command, Result, State, Message> {
    const machine = this.#machine
    return {
      ...machine,
      apply: (store, command, context) => {
        let result: string | undefined
        try {
          const returned = machine.apply(store, command, context)
          result = JSON.stringify(returned) ?? ''
          return returned
        } catch (error) {
          // The replica restarts, and applies the command again.
          if (!(error instanceof StorageError)) result = String(error)
          throw error
        } finally {
          if (result !== undefined) this.#stage(node, run(), context.index, command, context.timeMs, result)
        }
      },
    }
  }

  /** Call this after every committed turn of a node. Throws the violations that `apply` itself could not throw. */
  check(node: string, run: number): void {
    const staged = this.#staged.get(node)
    if (staged === undefined || staged.length === 0) return
    this.#staged.set(node, [])
    for (const one of staged) if (one.run === run) this.#record(one)
  }

  #stage(by: string, run: number, index: number, command: Command, timeMs: number, result: string): void {
    let staged = this.#staged.get(by)
    if (staged === undefined) {
      staged = []
      this.#staged.set(by, staged)
    }
    const applied: Applied = { command: JSON.stringify(command), timeMs, result, by }
    staged.push({ run, index, name: this.#nameOf(command), applied })
  }

  #record({ index, name, applied }: Staged): void {
    assert(this.#proposed.has(name), `validity: ${applied.by} applies ${name}, which nobody proposed`)
    const before = this.#applied[index]
    if (before === undefined) {
      this.#applied[index] = applied
      this.#names.add(name)
      return
    }
    const { command, timeMs, result } = before
    assert(
      command === applied.command && timeMs === applied.timeMs && result === applied.result,
      `agreement: at ${index} ${before.by} applied ${show(before)}, and ${applied.by} ${show(applied)}`,
    )
  }
}

function show({ command, timeMs, result }: Applied): string {
  return `${command} at ${timeMs} with ${result}`
}
