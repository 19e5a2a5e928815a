/**
 * A launcher in its own process, detached from the terminal. It gets its configuration from the command that started
 * it.
 */

import type { ClusterConfig } from '../config/config.ts'
import { ConfigError } from '../config/config-error.ts'
import { exitCode, Failure, systemProblem } from '../process/failure.ts'
import { logToStderr } from '../text/printable.ts'
import { Launcher, type StartOptions } from './launcher.ts'
import type { RunningCluster } from './running.ts'
import { runUntil, untilSignal } from './signals.ts'

export interface ToDetached {
  readonly config: ClusterConfig
  readonly options: StartOptions
}
export type FromDetached =
  | { readonly type: 'notice'; readonly line: string }
  | { readonly type: 'ready'; readonly running: RunningCluster }
  | { readonly type: 'failed'; readonly message: string; readonly code: number }

// A log without space must neither end the cluster nor keep the error from the waiting command.
process.stderr.on('error', () => undefined)
const end = untilSignal()
process.once('message', message => {
  void launch(message as ToDetached)
})

async function launch({ config, options }: ToDetached): Promise<void> {
  try {
    const report = (line: string): void => void tell({ type: 'notice', line })
    const launcher = await Launcher.start(config, { ...options, report }, end)
    await tell({ type: 'ready', running: launcher.running() })
    if (process.connected) process.disconnect()
    await runUntil(end, launcher)
  } catch (error) {
    const known = error instanceof Failure || error instanceof ConfigError
    const message = known
      ? error.message
      : error instanceof Error
        ? (systemProblem(error) ?? error.stack ?? error.message)
        : String(error)
    logToStderr(message)
    await tell({ type: 'failed', message, code: error instanceof Failure ? error.exitCode : exitCode.failed })
    process.exit(exitCode.failed)
  }
}

/** The waiting command may have been killed. */
function tell(message: FromDetached): Promise<void> {
  return new Promise(resolve => {
    if (process.connected) process.send?.(message, undefined, undefined, () => resolve())
    else resolve()
  })
}
