/** Exits a child process of the launcher, and reports the reason and whether a restart may help. */

import { errorMessage } from '@synod/runtime/errors'
import { ConfigError } from '../config/config-error.ts'
import { exitCode, Failure, PortTaken, systemProblem } from '../process/failure.ts'
import { parent } from '../process/parent.ts'
import { logToStderr } from '../text/printable.ts'

/** An error message may quote an actor's input. */
const maxReasonLength = 300

/** Exits after a startup error. */
export function exitAfterFailedStart(error: unknown): never {
  if (error instanceof PortTaken) exitWithoutRestart(error.message, error.exitCode, error.port)
  const known = error instanceof Failure || error instanceof ConfigError
  if (known) exitWithoutRestart(error.message, error instanceof Failure ? error.exitCode : exitCode.usage)
  const stack = error instanceof Error ? (error.stack ?? error.message) : String(error)
  logToStderr(systemProblem(error) ?? stack)
  process.exit(exitCode.failed)
}

/** Exits for a reason that a restart would not solve. */
export function exitWithoutRestart(message: string, code: number, takenPort?: number): never {
  logToStderr(message)
  parent.tell({ type: 'refused', message, takenPort })
  process.exit(code)
}

/** Exits for a reason that a restart may solve. */
export function fail(error: unknown): never {
  const message = errorMessage(error)
  parent.tell({ type: 'failing', message: message.slice(0, maxReasonLength) })
  process.exit(exitCode.fatal)
}
