/** Describes the progress of joining and leaving nodes, and of moving groups. */
import type { MoveProgress } from '@synod/cluster/node/status/move-progress.ts'
import type { PlanStatus } from '@synod/cluster/node/status/node-status.ts'
import { counted, have, listed } from '@synod/cluster/text/format.ts'
import { inPlace, takesPart } from './majority.ts'
import type { HealthInput } from './overview.ts'

/** `plan`: absent if nobody joined or left, or if nobody knows now. Empty if everything is in its place. */
export function progressOf(overview: HealthInput, plan?: PlanStatus, move?: MoveProgress): string {
  const nodes = inPlace(overview.nodes)
  const joins = nodes.flatMap(([id, { change, detail }]) =>
    change === 'joins' ? [`${id} is joining${detail ? `: ${detail}` : ''}`] : [],
  )
  const left = nodes.flatMap(([id, { change, state }]) =>
    change === 'left' && state === 'ready' ? [id] : [],
  )
  const gone = left.length === 0 ? [] : [`${listed(left)} ${have(left.length)} no replicas left`]
  const sentences = [
    ...joins,
    ...moves(overview, plan),
    ...stays(overview, plan),
    ...(move ? [moveText(move)] : []),
    ...gone,
  ]
  return sentences.map(sentence => `${sentence}.`).join(' ')
}

export function moveText({ shard, group, done, more, waits }: MoveProgress): string {
  const state = waits ? ', which is being created' : done > 0 ? `: ${Math.round(100 * done)}% copied` : ''
  return `Shard ${shard} is moving to group ${group}${state}${more > 0 ? `; ${counted(more, 'more shard')} pending` : ''}`
}

function moves(overview: HealthInput, { next, left, problem }: PlanStatus = { left: 0 }): string[] {
  const now = inPlace(overview.groups).filter(([, { changes }]) => changes)
  const sentences = now.map(([group, { members }]) => {
    const away = members.filter(id => !takesPart(overview, id))
    return `${group} is moving to ${listed(members)}${away.length === 0 ? '' : `, waiting for ${listed(away)}`}`
  })
  if (problem !== undefined && next !== undefined)
    return [...sentences, `${next.group} cannot move: ${problem}`]
  if (sentences.length === 0 && next !== undefined)
    sentences.push(`${next.group} is moving to ${listed(next.members)}`)
  const more = now.length === 0 ? left - 1 : left
  return more > 0 ? [...sentences, `${counted(more, 'more change')} pending`] : sentences
}

/** What stands still, and why. */
function stays({ nodes, groups }: HealthInput, plan: PlanStatus | undefined): string[] {
  if (plan === undefined || plan.left > 0) return []
  const all = inPlace(groups)
  const isAlone = all.length > 0 && all.every(([, { members }]) => members.length === 1)
  if (isAlone && Object.keys(nodes).length === 2)
    return ['Groups are not replicated until the cluster has three nodes']
  return inPlace(nodes).flatMap(([id, { change }]) => {
    const remaining = all.filter(([, { members, changes }]) => members.includes(id) && !changes)
    if (change !== 'leaves' || remaining.length === 0) return []
    return [`${id} still hosts ${listed(remaining.map(([group]) => group))}: no other node can take over`]
  })
}
