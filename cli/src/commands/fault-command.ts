/** Sends the orders of `cluster fault` to the launcher, and shows what is broken afterwards. */

import type { FaultOrderInput } from '@synod/cluster/launcher/faults/fault-requests.ts'
import type { ActiveFault } from '@synod/cluster/launcher/faults/faults.ts'
import { effectRequestTimeoutMs } from '@synod/cluster/launcher/faults/timeout.ts'
import type { Command } from 'commander'
import { nodeNamed } from '../admin-client/ask-nodes.ts'
import { answerOf, findCluster, request, type WhereOptions } from '../admin-client/find-cluster.ts'
import { usageError } from '../program/command.ts'
import { print, printJson } from '../program/output.ts'
import { clusterSubcommand } from '../program/query-command.ts'

export type Options = WhereOptions & { readonly json?: true; readonly wait?: boolean }

export const noWaitOption = ['--no-wait', 'return at once, before the nodes have recovered'] as const

/** Adds a command that orders a fault. */
export function addFault<Own extends Options>(
  command: Command,
  usage: string,
  summary: string,
  order: (args: readonly string[], options: Own) => FaultOrderInput,
): Command {
  const own = clusterSubcommand(command, usage, summary)
  return own.action(async () => {
    const options = own.opts<Own>()
    const ordered = order(own.processedArgs as string[], options)
    show(await call(options, 'POST', ordered), options, doneBy(ordered))
  })
}

export function addOther(
  command: Command,
  name: string,
  summary: string,
  method: string,
  done?: string,
): Command {
  const own = clusterSubcommand(command, name, summary)
  return own.action(async (options: Options) => show(await call(options, method), options, done))
}

async function call(
  options: Options,
  method: string,
  body?: FaultOrderInput,
): Promise<readonly ActiveFault[]> {
  const found = await findCluster(options)
  const { launcher, token } = found
  if (launcher === undefined) {
    throw usageError(
      'fault injection requires the launcher: use its data folder, or --url with the base port',
    )
  }
  for (const node of body === undefined ? [] : nodesIn(body)) nodeNamed(found, node)
  const url = `${launcher}/api/faults`
  const response =
    method === 'GET' || options.wait === false
      ? await request(url, { method, body, token })
      : await request(`${url}?wait=true`, { method, body, token, timeoutMs: effectRequestTimeoutMs })
  return (await answerOf(response, url)) as readonly ActiveFault[]
}

/** A mistyped name is reported before anything else, such as disabled faults or the state of a node. */
function nodesIn(order: FaultOrderInput): readonly string[] {
  switch (order.kind) {
    case 'kill':
    case 'pause':
    case 'resume':
    case 'restart':
    case 'slow-disk':
    case 'crash':
      return [order.node]
    case 'partition':
      return order.sides.flat()
    case 'heal':
    case 'end':
      return []
    default:
      return [order.from, order.to].filter(node => node !== undefined)
  }
}

/** Results that the list of faults does not show. */
function doneBy(order: FaultOrderInput): string | undefined {
  switch (order.kind) {
    case 'kill':
      return `${order.node} killed`
    case 'pause':
      return `${order.node} paused`
    case 'resume':
      return `${order.node} resumed`
    case 'restart':
      return `${order.node} restarted`
    case 'heal':
      return 'all partitions healed'
    case 'end':
      return `${order.fault} cleared`
    default:
      return undefined
  }
}

function show(faults: readonly ActiveFault[], { json }: Options, done?: string): void {
  if (json === true) {
    printJson(faults)
    return
  }
  if (done !== undefined) print(done)
  if (faults.length === 0) print(done === undefined ? 'no injected faults' : 'no injected faults remain')
  else print(faults.map(one => `${one.id.padEnd(14)} ${one.text}`).join('\n'))
}
