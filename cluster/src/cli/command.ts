/** A verb of the command line: one file in `commands/`, listed in `commands/index.ts` with its line for the help. */
import type { Command } from 'commander'

export interface Verb {
  /** Lines for the end of the verb's help. */
  readonly examples: readonly string[]
  /** Adds arguments, options and the action. Name, summary and examples are already there. */
  define(command: Command): void
}
