/** `/admin/balance`: what each node and each shard has, and what the balancer would do. Any node can be asked. */
import { allShards, dataGroups, type NamedShard, type ShardMap } from '@synod/actors'
import type { Context } from 'hono'
import { z } from 'zod'
import { listed } from '../../text/format.ts'
import { jsonBody } from '../gateway/body.ts'
import { parse } from '../gateway/parse.ts'
import { awaitBootstrap } from '../members/await-bootstrap.ts'
import { changeMap, currentMap } from '../members/directory.ts'
import { rebalanceStepText } from './apply-plan.ts'
import { loadOfShards, type NodeLoad } from './node-load.ts'
import { planRebalancing, type RebalancePlan } from './plan.ts'
import { refuseFixed, type ShardsPorts, stayingNodes } from './ports.ts'
import type { Survey } from './survey.ts'

const schema = z.strictObject({ mode: z.enum(['on', 'off', 'now']) })
export type BalanceOrder = z.output<typeof schema>

export interface Balance extends BalanceOrder {
  readonly nodes: readonly NodeBalance[]
  /** A shard that moves has several. */
  readonly shards: readonly (NamedShard & NodeLoad)[]
  /** What the balancer would do, or null. */
  readonly next: string | null
  /** Whether the nodes are equal, and if nothing helps, why. */
  readonly says: string
  /** A sentence for each key that gets most changes of its group. */
  readonly hot: readonly string[]
}
export interface NodeBalance extends NodeLoad {
  readonly node: string
  readonly groups: readonly string[]
  readonly leads: readonly string[]
}

/** [BL1] Less is not worth a move, unless somebody asks for it. */
const minLoad = {
  on: { work: 500, bytes: 32e6 },
  now: { work: 10, bytes: 1e5 },
} as const satisfies Record<string, NodeLoad>
/** With two, each group is on one node. */
const fewestNodes = 3
/** Of the changes of a group. */
const hotShare = 0.5

/** `?fresh=true`: measures all sizes again. */
export async function tellBalance(c: Context, ports: ShardsPorts): Promise<Response> {
  await awaitBootstrap(ports.clusterVersion)
  const { map } = await currentMap(ports.node, ports.map())
  const survey = await ports.surveyor.survey(map, c.req.query('fresh') === 'true' ? 'fresh' : 'known')
  const judgement = judge(survey, ports)
  const groups = dataGroups(map)
  const nodes = Array.from(judgement.loads, ([node, burden]): NodeBalance => {
    const own = groups.filter(({ members }) => members.includes(node)).map(({ group }) => group)
    return {
      node,
      ...rounded(burden),
      groups: own,
      leads: own.filter(group => survey.leaders.get(group) === node),
    }
  })
  return c.json({
    mode: map.balance ?? 'on',
    nodes,
    shards: allShards(map).map(shard => ({ ...shard, ...rounded(loadOfShards([shard], survey)) })),
    next: judgement.step === undefined ? null : rebalanceStepText(map, judgement.step),
    says: verdictOn(judgement, map),
    hot: hotKeys(survey),
  } satisfies Balance)
}

export async function switchBalance(c: Context, ports: ShardsPorts): Promise<Response> {
  const order = parse(schema, await jsonBody(c))
  await refuseFixed(ports)
  await setMode(order.mode, ports)
  return c.json(order)
}

/** `from`: only if that is the mode. */
export async function setMode(
  mode: BalanceOrder['mode'],
  { node, map }: ShardsPorts,
  from?: 'now',
): Promise<void> {
  await changeMap(node, map(), ({ balance = 'on' }) =>
    balance === mode || balance !== (from ?? balance) ? undefined : { balance: mode === 'on' ? null : mode },
  )
}

export function judge(survey: Survey, ports: ShardsPorts): RebalancePlan {
  const { map } = survey
  const nodes = stayingNodes(map, ports)
  const judgement = planRebalancing({
    survey,
    nodes,
    room: ports.room,
    minLoad: minLoad[map.balance === 'now' ? 'now' : 'on'],
  })
  const isFixed = ports.isApplication || nodes.length < fewestNodes || map.moves !== undefined
  return isFixed ? { ...judgement, step: undefined } : judgement
}

/** Then all nodes have the same bytes. */
export function allHaveAll(map: ShardMap, nodes: number): boolean {
  return dataGroups(map).every(({ members }) => members.length >= nodes)
}

function verdictOn({ loads, unequal, step }: RebalancePlan, map: ShardMap): string {
  const [move] = map.moves ?? []
  if (move !== undefined) return `Shard ${move.shard} is moving to group ${move.group}.`
  if (unequal.length === 0)
    return step ? 'There are more groups than the nodes need.' : 'The nodes are balanced.'
  const differ = `The nodes differ in ${listed(unequal)}`
  if (step !== undefined) return `${differ}.`
  return `${differ}, and no move helps${allHaveAll(map, loads.size) ? ': every node hosts every group' : ''}.`
}

function hotKeys({ map, heat }: Survey): string[] {
  const shards = allShards(map)
  return shards.flatMap(shard => {
    const all = heat.sum(...shards.filter(({ group }) => group === shard.group))
    const share = heat.peak(shard) / all
    if (all < minLoad.now.work || share < hotShare) return []
    return `One key or prefix in shard ${shard.shard} receives ${Math.round(100 * share)}% of the writes to its group: moving shards cannot spread that load.`
  })
}

const rounded = ({ work, bytes }: NodeLoad): NodeLoad => ({
  work: Math.round(work),
  bytes: Math.round(bytes),
})
