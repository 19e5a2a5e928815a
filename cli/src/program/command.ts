/** A command of the CLI. Each is defined in `commands/`, and listed with its summary in `commands/index.ts`. */
import type { Command } from 'commander'

export interface CommandDefinition {
  /** Shown at the end of the command's help. */
  readonly examples: readonly string[]
  /** Adds arguments, options and the action. The name, summary and examples are already set. */
  define(command: Command): void
}
