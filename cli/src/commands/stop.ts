/** `cluster stop`: ends the launcher and all its nodes. */

import { shutdownWarnings, uploadAllowanceMs } from '@synod/cluster/launcher/last-writes.ts'
import { endLeftovers } from '@synod/cluster/launcher/leftovers.ts'
import { forgetRunning, lockHolder, processesOf, readRunning } from '@synod/cluster/launcher/running.ts'
import { Failure } from '@synod/cluster/process/failure.ts'
import { allGone, isAlive, type ProcessId, signal } from '@synod/cluster/process/process-id.ts'
import { dataFolder } from '../admin-client/find-cluster.ts'
import { dataHelp } from '../admin-client/paths.ts'
import type { CommandDefinition } from '../program/command.ts'
import { print, printError, printJson } from '../program/output.ts'

interface Options {
  readonly data?: string
  readonly json?: true
}
const stopWithinMs = 10_000
const elsewhere = '; to stop a cluster in another folder, use --data <folder>'

export const stop: CommandDefinition = {
  examples: ['stop', 'stop --data /tmp/shop'],
  define(command) {
    command
      .option('--data <folder>', dataHelp)
      .option('--json', 'print one line of JSON')
      .action((options: Options) => act(options))
  },
}

async function act(options: Options): Promise<void> {
  const data = dataFolder(options)
  const running = readRunning(data)
  const launcher = lockHolder(data)
  const ran = launcher !== undefined || processesOf(running).some(isAlive)
  if (launcher !== undefined) await end(launcher, stopWithinMs + uploadAllowanceMs(data))
  await endLeftovers(data)
  forgetRunning(data)
  if (ran) for (const warning of shutdownWarnings(data)) printError(warning)
  if (options.json === true) printJson({ stopped: ran ? (running?.cluster ?? null) : null, data })
  else if (!ran) print(`no cluster is running in ${data}${options.data === undefined ? elsewhere : ''}`)
  else print(`stopped ${running?.cluster ?? 'the cluster'} in ${data}`)
}

async function end(launcher: ProcessId, timeoutMs: number): Promise<void> {
  for (const how of ['SIGTERM', 'SIGKILL'] as const) {
    signal(launcher, how)
    if (await allGone([launcher], timeoutMs)) return
  }
  throw new Failure(`process ${launcher.pid} did not exit`)
}
