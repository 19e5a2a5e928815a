/**
 * One look at every member of every group. The members are not looked at in the same moment, so `movedBetween` says
 * whether any group took a command in the meantime. If none did, all looks together are one consistent cut.
 */
import { type Audit, type GroupAudit, type GroupStatus, readReplicasIn, type ShardMap } from '@synod/actors'
import type { MemberStatusReport, NodeStatusReport } from '@synod/cluster/node/status/node-status.ts'
import { Failure } from '@synod/cluster/process/failure.ts'
import { errorMessage, nodeId } from '@synod/runtime/protocol'

export interface NodeAt {
  readonly id: string
  readonly url: string
}
/** The cluster as `verify` reaches it. `get` resolves to the JSON of a successful answer and rejects otherwise. */
export interface Cluster {
  readonly nodes: readonly NodeAt[]
  get(url: string, withinMs?: number): Promise<unknown>
}

/** `audit` is null for the directory, and if the rows changed while they were counted. */
export type MemberAudit = Omit<GroupAudit, 'audit' | 'digest'> & {
  readonly audit: Partial<Audit> | null
  /** Of the last slot. Undefined if the member does not tell it. */
  readonly digest: number | undefined
}

export interface GroupView {
  readonly group: string
  readonly members: readonly string[]
  readonly audits: readonly MemberAudit[]
  /** The members that are missing in `audits`, with the reasons. */
  readonly silent: readonly { readonly node: string; readonly why: string }[]
  /** They are compared with the members, but count toward no majority. */
  readonly readReplicas?: Pick<GroupView, 'audits' | 'silent'>
}

export interface Position {
  /** The highest number of commands that any member has applied. */
  readonly commands: number
  /** The ballots of the members that say that they lead. */
  readonly leading: readonly string[]
}
/** By group. */
export type Positions = ReadonlyMap<string, Position>

/** Gets the shard map from the directory, through any node that answers. Throws `Failure` if none does. */
export async function shardMap(cluster: Cluster): Promise<ShardMap> {
  const problems: string[] = []
  for (const { id, url } of cluster.nodes) {
    const answer = await attempt(() => cluster.get(`${url}/admin/map`))
    if ('value' in answer) return answer.value as ShardMap
    problems.push(`${id}: ${answer.why}`)
  }
  throw new Failure(`no node responds: ${problems.join('; ')}`)
}

export async function positions(cluster: Cluster): Promise<Positions> {
  const found = new Map<string, Position>()
  const answers = await Promise.all(
    cluster.nodes.map(({ url }) => attempt(() => cluster.get(`${url}/admin/groups`))),
  )
  for (const answer of answers) {
    // A silent member shows as missing when its groups are audited.
    if (!('value' in answer)) continue
    for (const {
      group,
      commands = 0,
      role,
      ballot = '',
    } of answer.value as readonly Partial<GroupStatus>[]) {
      if (group === undefined) continue
      const others = found.get(group) ?? { commands: 0, leading: [] }
      found.set(group, {
        commands: Math.max(others.commands, commands),
        leading: role === 'leader' ? [...others.leading, ballot] : others.leading,
      })
    }
  }
  return found
}

export const begun = ({ groups, phases }: ShardMap) =>
  Object.values(groups).filter(({ group }) => phases?.[group] !== 'begins')

/** A node returns a cursor after this time, and continues with the next request. */
const auditWaitMs = 2_000
/** A busy node can take much longer than `auditWaitMs` to respond. */
const auditTimeoutMs = 60_000

/** Audits one group after the other, so that no node has to count everything at once. */
export async function auditGroups(cluster: Cluster, map: ShardMap): Promise<GroupView[]> {
  const views: GroupView[] = []
  for (const group of begun(map)) views.push(await auditGroup(cluster, map, group))
  return views
}

/**
 * With `slot`, each member hashes its state as of that slot. `allOrNone`: if one misses the slot, the others are not
 * waited for.
 */
export async function auditGroup(
  cluster: Cluster,
  map: ShardMap,
  { group, members }: Pick<GroupView, 'group' | 'members'>,
  slot?: number,
  allOrNone = false,
): Promise<GroupView> {
  const path = `/admin/audit/${encodeURIComponent(group)}?waitMs=${auditWaitMs}`
  let isMissed = false
  const audit = async (node: string): Promise<MemberAudit> => {
    const at = cluster.nodes.find(({ id }) => id === node)
    if (at === undefined) throw new Error(`node ${node} is not among the known nodes`)
    for (let query = slot === undefined ? '' : `&slot=${slot}`; !isMissed; ) {
      const found = (await cluster.get(at.url + path + query, auditTimeoutMs)) as
        | MemberAudit
        | { cursor: string }
      if (!('cursor' in found)) {
        isMissed ||= allOrNone && found.stateHash === null
        return found
      }
      query = `&cursor=${found.cursor}`
    }
    throw new Error('its audit was cancelled')
  }
  const [voters, readReplicas] = await Promise.all([
    auditNodes(members, audit),
    auditNodes(readReplicasIn(map), audit),
  ])
  return { group, members, ...voters, readReplicas }
}

async function auditNodes(
  nodes: readonly string[],
  audit: (node: string) => Promise<MemberAudit>,
): Promise<Pick<GroupView, 'audits' | 'silent'>> {
  const answers = await Promise.all(nodes.map(node => attempt(() => audit(node))))
  return {
    audits: answers.flatMap(answer => ('value' in answer ? [answer.value as MemberAudit] : [])),
    silent: answers.flatMap((answer, at) =>
      'why' in answer ? [{ node: nodes[at] ?? '', why: answer.why }] : [],
    ),
  }
}

/** The logs alone: their members tell the digests of the last slots at once, however busy they are. */
export async function lookAtLogs(cluster: Cluster, map: ShardMap): Promise<GroupView[]> {
  const nodes = await Promise.all(
    cluster.nodes.map(
      async ({ id, url }) => [id, await attempt(() => cluster.get(`${url}/admin/now`))] as const,
    ),
  )
  return begun(map).map(({ group, members }) => {
    const audits: MemberAudit[] = []
    const silent: { node: string; why: string }[] = []
    for (const [node, answer] of nodes.filter(([id]) => members.includes(nodeId(id)))) {
      const now = 'value' in answer ? (answer.value as NodeStatusReport) : undefined
      const member = now?.groups.find(one => one.group === group)?.member
      if (member !== undefined) audits.push(logOf(group, node, member))
      else silent.push({ node, why: 'why' in answer ? answer.why : 'the replica is not running' })
    }
    return { group, members, audits, silent }
  })
}

function logOf(
  group: string,
  node: string,
  { applied, commands: index, digests, keys: size }: MemberStatusReport,
): MemberAudit {
  const known = Object.entries(digests).map(([slot, digest]) => [Number(slot), digest] as const)
  const at = { applied, index, timeMs: 0, digest: digests[applied], digests: known, size }
  return { group, node: nodeId(node), ...at, stateHash: null, audit: null }
}

/**
 * The reasons why the audits are not one consistent cut. Empty if they are. Each group needs a leader, because only leaders
 * finish transactions, and after a crash only a leader knows all that its group has chosen.
 */
export function movedBetween(before: Positions, views: readonly GroupView[], after: Positions): string[] {
  return views.flatMap(({ group, audits }) => {
    const ends = [before.get(group), after.get(group)].filter(end => end !== undefined)
    if (ends.some(({ leading }) => leading.length === 0)) return [`${group} has no leader`]
    const known = [...ends.map(({ commands }) => commands), ...audits.map(({ index }) => index)]
    const [low, high] = [Math.min(...known), Math.max(...known)]
    return low === high ? [] : [`${group} applied commands during the check (${low} to ${high})`]
  })
}

export type Attempt = { readonly value: unknown } | { readonly why: string }

async function attempt(ask: () => Promise<unknown>): Promise<Attempt> {
  try {
    return { value: await ask() }
  } catch (error) {
    return { why: errorMessage(error) }
  }
}
