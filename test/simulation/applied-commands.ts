/**
 * Watches the commands that every member of a replicated group applies. It wraps the state machine, so it is
 * independent of the protocol. It checks agreement (two members never apply different commands at one index), equal
 * clocks and results, and validity (every applied command was requested). Violations are found at the moment when they
 * happen.
 */
import type { StateMachine } from '@synod/actors'
import { assert, StorageError } from '@synod/runtime/protocol'

interface Seen {
  readonly command: string
  readonly timeMs: number
  readonly result: string
  readonly by: string
}
/** A command that was applied in a turn that is not committed yet. A crash before the commit takes it back. */
interface Staged {
  readonly life: number
  readonly index: number
  readonly name: string
  readonly seen: Seen
}

export class Witness<Command, Result, State, Message> {
  readonly #machine: StateMachine<Command, Result, State, Message>
  readonly #nameOf: (command: Command) => string
  readonly #proposed = new Set<string>()
  readonly #staged = new Map<string, Staged[]>()
  readonly #applied: (Seen | undefined)[] = []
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

  /** The state machine of one member. `life` distinguishes the lives of its node. */
  on(node: string, life: () => number): StateMachine<Command, Result, State, Message> {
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
          if (result !== undefined) this.#stage(node, life(), context.index, command, context.timeMs, result)
        }
      },
    }
  }

  /** Call this after every committed turn of a node. Throws the violations that `apply` itself could not throw. */
  check(node: string, life: number): void {
    const staged = this.#staged.get(node)
    if (staged === undefined || staged.length === 0) return
    this.#staged.set(node, [])
    for (const one of staged) if (one.life === life) this.#see(one)
  }

  #stage(by: string, life: number, index: number, command: Command, timeMs: number, result: string): void {
    let staged = this.#staged.get(by)
    if (staged === undefined) {
      staged = []
      this.#staged.set(by, staged)
    }
    const seen: Seen = { command: JSON.stringify(command), timeMs, result, by }
    staged.push({ life, index, name: this.#nameOf(command), seen })
  }

  #see({ index, name, seen }: Staged): void {
    assert(this.#proposed.has(name), `validity: ${seen.by} applies ${name}, which nobody proposed`)
    const before = this.#applied[index]
    if (before === undefined) {
      this.#applied[index] = seen
      this.#names.add(name)
      return
    }
    const { command, timeMs, result } = before
    assert(
      command === seen.command && timeMs === seen.timeMs && result === seen.result,
      `agreement: at ${index} ${before.by} applied ${show(before)}, and ${seen.by} ${show(seen)}`,
    )
  }
}

function show({ command, timeMs, result }: Seen): string {
  return `${command} at ${timeMs} with ${result}`
}
