/** The ways in which a process of the launcher ends. The launcher learns the reason, and whether a restart may help. */

import { errorMessage } from '@synod/runtime/protocol'
import { ConfigError } from '../config/config-error.ts'
import { exitCode, Failure, systemProblem } from '../process/failure.ts'
import { parent } from '../process/parent.ts'

/** How many characters of an error are reported, because a message may quote an actor's input. */
const mostReason = 300

/** Ends the process because of an error at its start. */
export function endFailedStart(error: unknown): never {
  const known = error instanceof Failure || error instanceof ConfigError
  if (known) refuse(error.message, error instanceof Failure ? error.exitCode : exitCode.usage)
  const stack = error instanceof Error ? (error.stack ?? error.message) : String(error)
  process.stderr.write(`${systemProblem(error) ?? stack}\n`)
  process.exit(exitCode.failed)
}

/** Ends the process for a reason that a restart would not solve. */
export function refuse(message: string, code: number): never {
  process.stderr.write(`${message}\n`)
  parent.tell({ type: 'refused', message })
  process.exit(code)
}

/** Ends the process for a reason that a restart may solve. */
export function fail(error: unknown): never {
  const message = errorMessage(error)
  parent.tell({ type: 'failing', message: message.slice(0, mostReason) })
  process.exit(exitCode.fatal)
}
