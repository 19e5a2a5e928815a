/** `cluster replace`: a new node joins, and another one, dead or not, gives its groups away. */
import { join } from 'node:path'
import { type ShardMap, votesFor } from '@synod/actors'
import { clusterLine } from '@synod/cluster/config/command.ts'
import type { ClusterView } from '@synod/cluster/launcher/http.ts'
import type { NodeOrder } from '@synod/cluster/node/members/nodes.ts'
import { Failure } from '@synod/cluster/process/failure.ts'
import { listed } from '@synod/cluster/text/format.ts'
import type { NodeId } from '@synod/runtime/protocol'
import { askAny, nodeNamed, orderAny } from '../admin-client/ask-nodes.ts'
import { askingLast, drainNode, whyOnlyCopy } from '../admin-client/drain-node.ts'
import {
  type FoundCluster,
  findCluster,
  getJson,
  sameCluster,
  type WhereOptions,
  whereOptions,
} from '../admin-client/find-cluster.ts'
import { tellingSteps } from '../admin-client/follow-plan.ts'
import { howToStart, joinNode, joinsWithin, whenCaughtUp, whenOpen } from '../admin-client/join-node.ts'
import { within } from '../program/arguments.ts'
import { type CommandDefinition, usageError } from '../program/command.ts'
import { print, printError, printJson } from '../program/output.ts'

interface Options extends WhereOptions {
  readonly wait: number
  readonly json?: true
}

export const replace: CommandDefinition = {
  examples: ['replace n2', 'replace n2 n4 --url http://10.0.0.1:8001 --secret-file secret'],
  define(command) {
    command
      .argument('<old>', 'node to replace; it may be down')
      .argument('[new]', 'a read replica to promote, or the node that you start on another machine')
    whereOptions(command)
      .option('--wait <seconds>', 'how long to wait for the new node to join', within(0, 86_400), 600)
      .option('--json', 'print JSON')
      .action((old: string, named: string | undefined, options: Options) => act(old, named, options))
  },
}

async function act(old: string, named: string | undefined, options: Options): Promise<void> {
  const found = askingLast(await findCluster(options), old)
  nodeNamed(found, old)
  await whenOpen(found)
  const map = await askAny<ShardMap>(found, '/map')
  const refusal = whyOnlyCopy(map, old) ?? whyNot(map, old as NodeId, named, options)
  if (refusal !== undefined) throw new Failure(refusal)
  const say = options.json === true ? () => undefined : print
  const id = await (named === undefined
    ? launched(found, map, old, options)
    : awaited(found, map, old, named, options))
  say(`${id} has joined`)
  if (joinedAsReadReplica(await askAny<ShardMap>(found, '/map'), id)) {
    if (joinedAsReadReplica(map, old)) await whenCaughtUp(found, id)
    else {
      await orderAny(found, '/nodes', { node: id, promote: true } satisfies NodeOrder)
      say(`${id} is promoted to a voter`)
    }
  }
  // At once: else the plan first takes groups from the living nodes, to even them out.
  await drainNode(found, old, tellingSteps(say), { isReplaced: true })
  say(`${id} has replaced ${old}, which is drained. ${await oldDisk(found, old)}`)
  if (options.json === true) printJson({ old, new: id })
}

function joinedAsReadReplica({ nodes }: ShardMap, id: string): boolean {
  return nodes?.[id as NodeId]?.readReplica === true
}

function whyNot(map: ShardMap, old: NodeId, named: string | undefined, options: Options): string | undefined {
  const votes = votesFor(map, old)
  if (votes.length > 0)
    return `${old} votes in the quorum keyspaces ${listed(votes)}, whose replicas cannot move: start the new machine as ${old}, at the same address, with an empty folder`
  // A second try must not start a second node.
  if (named === undefined && map.nodes?.[old]?.leaves === true)
    return `${old} is already drained or draining; to add a node: ${clusterLine('join', ...sameCluster(options))}`
  return undefined
}

/** On one machine. */
async function launched(found: FoundCluster, map: ShardMap, old: string, options: Options): Promise<string> {
  const { launcher } = found
  if (launcher !== undefined)
    return (await joinNode({ ...found, launcher }, new Set(), joinedAsReadReplica(map, old))).id
  const line = clusterLine('replace', old, 'NAME', ...sameCluster(options))
  throw usageError(`a multi-machine cluster requires the name of the new node: ${line}`)
}

/** A node that somebody starts, or has started. */
async function awaited(
  found: FoundCluster,
  map: ShardMap,
  old: string,
  id: string,
  options: Options,
): Promise<string> {
  const entry = map.nodes?.[id as NodeId]
  const hasGroup = Object.values(map.groups).some(({ members }) => members.includes(id as NodeId))
  if (id === old || (entry === undefined && hasGroup))
    throw usageError(`${id} is already a member: choose another name`)
  if (found.launcher !== undefined && entry === undefined)
    throw usageError(`a local cluster names new nodes automatically: omit ${id}`)
  if (!(await joinsWithin(found, id, 0))) {
    printError(`${howToStart(found, id, joinedAsReadReplica(map, old))}\nwaiting for ${id} …`)
    if (!(await joinsWithin(found, id, options.wait * 1_000)))
      throw new Failure(
        `${id} has not joined within ${options.wait} s, so ${old} keeps its replicas: see the log of ${id}, and repeat this command`,
      )
  }
  if (entry?.leaves === true) await orderAny(found, '/nodes', { node: id, leaves: false } satisfies NodeOrder)
  return id
}

async function oldDisk({ launcher, token }: FoundCluster, old: string): Promise<string> {
  if (launcher === undefined) return `Stop ${old} if it is running, and erase its disk`
  const { data } = (await getJson(`${launcher}/api/cluster`, token)) as ClusterView
  return `Erase its data: after the next stop, remove ${data === null ? 'its folder' : join(data, old)}`
}
