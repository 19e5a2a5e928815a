/** [DA6] Sends the writes of `synod kv` and `synod tx`, which can drop data of an application's actors. */
import { type Command, Option } from 'commander'
import { callAny } from '../admin-client/call-node.ts'
import type { AdminCall, FoundCluster } from '../admin-client/find-cluster.ts'
import { type LossWarning, onLossHeader } from '../node/routes/actor-messages.ts'
import { codeOf, Failure } from '../process/failure.ts'
import { leadsSession, parentCommandOf } from '../process/process-id.ts'
import { printable, printError } from './output.ts'
import { runnersAbove } from './package-runner.ts'

export interface RawWriteOptions {
  readonly onLoss?: 'reject' | 'warn'
}

export function rawWriteOptions(command: Command): Command {
  const help =
    "if the write would drop an actor's timers or collections (default: reject at a shell prompt, warn in a script)"
  return command.addOption(new Option('--on-loss <action>', help).choices(['reject', 'warn']))
}

/** Returns the body of the response. Throws `Failure`. */
export async function sendRawWrite(
  found: FoundCluster,
  path: string,
  call: Pick<AdminCall, 'method' | 'body'>,
  { onLoss = isInteractive() ? 'reject' : 'warn' }: RawWriteOptions,
): Promise<unknown> {
  const { status, body } = await callAny(found, path, { ...call, headers: { [onLossHeader]: onLoss } }, [409])
  if (status === 409) {
    const { type, detail = `${path} returned HTTP 409` } = body as { type?: string; detail?: string }
    const override = type === 'urn:synod:problem:data-loss' ? '\nTo write anyway, add --on-loss warn' : ''
    throw new Failure(printable(detail) + override)
  }
  for (const { detail, previous } of (body as { warnings?: readonly LossWarning[] }).warnings ?? []) {
    printError(`warning: ${printable(detail)}`)
    if (previous !== undefined)
      printError(`To undo the loss, write the row again with these fields: ${JSON.stringify(previous)}`)
  }
  return body
}

const shellCommand = /^-?(\S*\/)?(\w*sh|nu)( |$)/

/**
 * A script can have a terminal too, but only a command that is typed at a prompt gets its own process group within the
 * shell's session. `ssh -t` and `docker exec -t`, which scripts also use, start a new session. An init process such as
 * tini creates a process group, but is not a shell.
 */
function isInteractive(): boolean {
  const isPackageScript = ![undefined, 'npx', 'cluster'].includes(process.env.npm_lifecycle_event)
  if (!process.stderr.isTTY || isPackageScript) return false
  return [process, ...runnersAbove(process.ppid)].some(
    ({ pid }) => leadsProcessGroup(pid) && !leadsSession(pid) && shellCommand.test(parentCommandOf(pid)),
  )
}

function leadsProcessGroup(pid: number): boolean {
  try {
    return process.kill(-pid, 0)
  } catch (error) {
    return codeOf(error) === 'EPERM'
  }
}
