/** Sends the writes of `synod kv` and `synod tx`, which can drop data of an application's actors. */

import { type LossWarning, onLossHeader } from '@synod/cluster/node/routes/actor-messages.ts'
import { Failure } from '@synod/cluster/process/failure.ts'
import { type Command, Option } from 'commander'
import { callAny } from '../admin-client/call-node.ts'
import type { AdminCall, FoundCluster } from '../admin-client/find-cluster.ts'
import { printable, printError } from './output.ts'

export interface RawWriteOptions {
  readonly onLoss?: 'reject' | 'warn'
}

export function rawWriteOptions(command: Command): Command {
  const help = "if the write would drop an actor's timers or collections (default: reject)"
  return command.addOption(new Option('--on-loss <action>', help).choices(['reject', 'warn']))
}

/** Returns the body of the response. Throws `Failure`. */
export async function sendRawWrite(
  found: FoundCluster,
  path: string,
  call: Pick<AdminCall, 'method' | 'body'>,
  { onLoss = 'reject' }: RawWriteOptions,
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
