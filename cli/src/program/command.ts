/** A command of the CLI. Each is defined in `commands/`, and listed with its summary in `commands/index.ts`. */

import { suggestion } from '@synod/cluster/config/suggestions.ts'
import { exitCode, Failure } from '@synod/cluster/process/failure.ts'
import type { Command } from 'commander'

export interface CommandDefinition {
  /** Shown at the end of the command's help. */
  readonly examples: readonly string[]
  /** Adds arguments, options and the action. The name, summary and examples are already set. */
  define(command: Command): void
}

/** For wrong arguments or options. */
export function usageError(message: string): Failure {
  return new Failure(message, exitCode.usage)
}

/** `kind` is a noun, such as `workload`. */
export function unknownName(kind: string, name: string, known: readonly string[]): Failure {
  return usageError(`unknown ${kind} ${JSON.stringify(name)}; ${suggestion(name, known)}`)
}
