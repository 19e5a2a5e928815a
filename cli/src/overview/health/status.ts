/** The health status: a cluster's most severe problem, with its cause, effect and remedies. Pure. */

import { healthRules } from '@synod/cluster/node/status/health-rules.ts'
import type { ReplicaSetView } from '@synod/cluster/node/status/node-status.ts'
import {
  are,
  capitalized,
  have,
  inWords,
  listed,
  putBack,
  roundedDuration,
} from '@synod/cluster/text/format.ts'
import { isPartial, whatClientsMiss, whatNodesServe } from '../clients.ts'
import { hasMajority, inPlace, isAside, largestPart, majorityOf, mayFail, takesPart } from '../majority.ts'
import type { GroupView, HealthInput, HealthStatus, NodeView } from '../overview.ts'
import { canRead, canWrite, spareIn, sumOfVotes, votesFor } from '../replica-sets.ts'
import { unlistedMembers } from '../unlisted.ts'
import { alertStatuses, failingBackups, unreachableNodes } from './alerts.ts'
import { fenced } from './fenced.ts'
import { delayedCommits, impairments, messageLoss } from './impairments.ts'
import { downNodes, missing, separationOf } from './missing.ts'
import { failureOutcomes } from './outcomes.ts'
import { remediesFor } from './remedies.ts'
import { laggingNode, slowNode, slowNodes } from './slow.ts'
import { violated } from './violations.ts'

type Rule = (overview: HealthInput) => HealthStatus | undefined

/** A shorter time without a leader is an election rather than an outage. */
const maxElectionMs = 1_000
/** Under load, some transactions are always prepared and about to be decided. */
const maxDoubtMs = healthRules.TransactionInDoubt.threshold * 1_000

export function healthStatusOf(all: HealthInput): HealthStatus {
  const overview = withoutUnusedNodes(all)
  for (const rule of rules) {
    const status = rule(overview)
    if (status === undefined) continue
    const independent: (Pick<HealthStatus, 'headline'> | undefined)[] = [
      full(overview),
      failingBackups(overview),
      ...impairments(overview),
      // The reason of `refusing` names the first slow node.
      ...slowNodes(overview).slice(rule === refusing ? 1 : 0),
      ...alertStatuses(overview),
      unlistedMembers(overview),
    ]
    // A violation can last for days, and must not hide an outage.
    if (rule === violated)
      independent.unshift(unavailable(overview) ?? leaderless(overview) ?? down(overview))
    if (rule === fenced) independent.unshift(unavailable(overview))
    // Lost messages do not show which node is missing data because of them.
    if (rule === messageLoss) independent.unshift(laggingNode(overview))
    const also = independent.flatMap(other => other?.headline ?? []).filter(text => text !== status.headline)
    return also.length === 0 ? status : { ...status, also }
  }
  return healthy(overview)
}

/** Ignores nodes that are joining or have left, unless a quorum keyspace needs their votes. */
function withoutUnusedNodes(overview: HealthInput): HealthInput {
  const lacking = Object.values(overview.replicaSets ?? {}).filter(set => !canWrite(overview, set))
  const isLeftOut = (id: string) => {
    const node = overview.nodes[id]
    return node !== undefined && isAside(node) && !lacking.some(({ members }) => members[id] !== undefined)
  }
  const nodes = Object.entries(overview.nodes).filter(([id]) => !isLeftOut(id))
  const links = Object.entries(overview.links).filter(([, { between }]) => !between.some(isLeftOut))
  const faults = Object.entries(overview.faults).filter(([, { order }]) => {
    return !('node' in order && typeof order.node === 'string' && isLeftOut(order.node))
  })
  return {
    ...overview,
    nodes: Object.fromEntries(nodes),
    links: Object.fromEntries(links),
    faults: Object.fromEntries(faults),
  }
}

const unavailable: Rule = overview => {
  const groups = Object.values(overview.groups)
  const isResolved = (after: HealthInput) => groups.every(group => hasMajority(after, group))
  const withQuorum = groups.filter(group => hasMajority(overview, group)).length
  if (withQuorum > 0 && !groups.every(group => isLeaderless(overview, group))) return undefined
  if (Object.values(overview.replicaSets ?? {}).some(set => canRead(overview, set))) return undefined
  // Groups are unknown until a node has responded.
  if (groups.length === 0 && Object.keys(overview.nodes).some(id => takesPart(overview, id))) return undefined
  if (unheard(overview) !== undefined) return undefined
  const wayOut = remediesFor(overview, isResolved)
  const enough =
    ['', '', ' Either action restores service:'][wayOut.length] ??
    ' Any one of these actions restores service:'
  return {
    trouble: 'unavailable',
    level: 'bad',
    headline: 'The cluster is unavailable.',
    reason:
      withQuorum > 0
        ? 'No group has a leader, although a majority of the nodes is connected.'
        : outageReason(overview),
    requests: `${dataLossText(overview)}Requests fail. ${failureOutcomes}${enough}`,
    wayOut,
    ...since(groups.map(group => group.leaderlessSinceMs)),
  }
}

/** The remedy is not a command, because only the operator knows where the data is. */
function dataLossText({ nodes }: HealthInput): string {
  const lost = inPlace(nodes).flatMap(([id, { hasLostData }]) => (hasLostData ? [id] : []))
  if (lost.length === 0) return 'Committed data is not affected. '
  const restore = 'restore a new cluster from a backup of a surviving node (synod backup --from FOLDER FILE)'
  return `${capitalized(putBack(lost))}. A majority of intact nodes is enough. If the data is permanently lost, ${restore}. `
}

/** If no node responds, the observer may be at fault, unless too many nodes are known to be down. */
const unheard: Rule = overview => {
  const silent = inPlace(overview.nodes).filter(([, { state }]) => state === 'silent')
  if (silent.length === 0 || Object.values(overview.nodes).some(({ state }) => state === 'ready'))
    return undefined
  const working = silent.map(([id, node]) => [id, { ...node, state: 'ready' }] as const)
  const bestCase = { nodes: { ...overview.nodes, ...Object.fromEntries(working) }, links: {} }
  const groups = Object.values(overview.groups)
  if (groups.length > 0 && !groups.some(group => hasMajority(bestCase, group))) return undefined
  const status: HealthStatus = {
    trouble: 'unheard',
    level: 'warn',
    headline: 'No node is reachable from here.',
    reason: `${missing(overview)}. The cause may be overload, or a network problem on this machine.`,
    requests: 'The effect on clients is unknown. To check, send a request to any node.',
    wayOut: remediesFor(overview, () => false),
    ...since(silent.map(([, { sinceMs }]) => sinceMs)),
  }
  if (silent.some(([, { rejects }]) => rejects === 'token')) {
    const reason =
      'Restart the dashboard with the secret of the nodes in --secret-file. For your own application on this machine, omit that option.'
    return { ...status, headline: "The nodes reject this dashboard's secret.", reason, wayOut: [] }
  }
  if (silent.some(([, { rejects }]) => rejects !== 'connection')) return status
  return {
    ...status,
    reason: `${missing(overview)}. Connections are refused: the nodes are stopped, or listen at other addresses.`,
  }
}

function outageReason(overview: HealthInput): string {
  const { nodes, groups } = overview
  const all = Object.keys(nodes)
  const why = missing(overview)
  if (all.length === 1) return `${why}, and there is no other node.`
  if (Object.values(groups).some(({ members }) => members.length < all.length)) {
    return `${why}, so no group has a majority of its members.`
  }
  const present = all.filter(id => takesPart(overview, id)).length
  const needed = majorityOf({ members: all })
  if (present >= needed) {
    return `${why}, so no ${inWords(needed)} of the ${inWords(all.length)} nodes can reach each other.`
  }
  if (present === 0) return `${why}, so no node is available.`
  const left = `${inWords(present)} of ${inWords(all.length)} nodes ${are(present)} available`
  return `${why}, so ${left}, but a quorum requires ${inWords(needed)}.`
}

function isLeaderless({ atMs }: HealthInput, { leader, leaderlessSinceMs }: GroupView): boolean {
  return leader === undefined && leaderlessSinceMs !== undefined && atMs - leaderlessSinceMs > maxElectionMs
}

const leaderless: Rule = overview => {
  const without = inPlace(overview.groups).filter(([, group]) => isLeaderless(overview, group))
  const [first] = without
  if (first === undefined) return undefined
  const names = without.map(([name]) => name)
  const who = names.length < 3 ? listed(names) : `${names.length} groups`
  const isResolved = (after: HealthInput) => without.every(([, group]) => hasMajority(after, group))
  return {
    trouble: 'leaderless',
    level: 'bad',
    headline: `${who} ${have(names.length)} no leader.`,
    reason: leaderlessReason(overview, first[1]),
    requests: `${dataLossText(overview)}Requests that need ${listed(names)} fail; others are served. ${failureOutcomes}`,
    wayOut: remediesFor(overview, isResolved),
    ...since(without.map(([, group]) => group.leaderlessSinceMs)),
  }
}

const electing: Rule = overview => {
  const names = inPlace(overview.groups).flatMap(([name, group]) =>
    group.leaderlessSinceMs === undefined ? [] : [name],
  )
  if (names.length === 0) return undefined
  return {
    trouble: 'electing',
    level: 'warn',
    headline: 'A leader election is in progress.',
    reason: `${listed(names)} ${have(names.length)} no leader at the moment.`,
    requests: `Requests that need ${listed(names)} wait for the election. Other requests are served.`,
    wayOut: [],
  }
}

function leaderlessReason(overview: HealthInput, group: GroupView): string {
  const voters = largestPart(overview, group)
  const needed = majorityOf(group)
  const { length } = voters
  if (length >= needed) return `${listed(voters)} can vote, which is enough to elect a leader.`
  const why = missing(overview)
  const voting = length === 0 ? 'no member of the group can vote' : `only ${listed(voters)} can vote`
  return `${why}, so ${voting}, but a quorum requires ${inWords(needed)} of ${inWords(group.members.length)}.`
}

/** Quorum keyspaces need votes instead of a leader. */
const voteless: Rule = overview => {
  const without = inPlace(overview.replicaSets ?? {}).filter(([, set]) => !canWrite(overview, set))
  const [first] = without
  if (first === undefined) return undefined
  const names = listed(without.map(([name]) => name))
  const isRead = without.every(([, set]) => canRead(overview, set))
  const isUnsure = isRead && without.some(([, set]) => set.eventual !== true)
  const others = isUnsure
    ? 'Other requests are served, except reads of keys whose last write did not complete.'
    : 'Other requests are served.'
  return {
    trouble: 'voteless',
    level: 'bad',
    headline: `${names} cannot be ${isRead ? 'written' : 'read or written'}.`,
    reason: votelessReason(overview, first[1]),
    requests: `${isRead ? 'Writes to' : 'Requests for'} ${names} wait for a quorum and then fail. ${others} ${failureOutcomes}`,
    wayOut: remediesFor(overview, after => without.every(([, set]) => canWrite(after, set))),
    ...since(downNodes(overview).map(([, { sinceMs }]) => sinceMs)),
  }
}

function votelessReason(overview: HealthInput, set: ReplicaSetView): string {
  const recovering = Object.entries(set.members).flatMap(([id, view]) => (view.recovering ? [id] : []))
  const lost = `${listed(recovering)} ${have(recovering.length)} lost ${recovering.length === 1 ? 'its' : 'their'} durable state`
  const why = [missing(overview), ...(recovering.length === 0 ? [] : [lost])].filter(Boolean).join(', and ')
  const { toRead } = votesFor(overview, set)
  const needed = Math.max(set.read, set.write)
  return `${why}, so ${inWords(toRead)} of ${inWords(sumOfVotes(set))} votes ${are(toRead)} available, but a quorum requires ${inWords(needed)}.`
}

const full: Rule = ({ full }) =>
  full === undefined
    ? undefined
    : {
        trouble: 'full',
        level: 'bad',
        headline: 'Storage is full.',
        reason: capitalized(`${full}.`),
        requests:
          'Writes that add data are rejected with 507, which means that nothing was applied. Other requests are served.',
        wayOut: [],
      }

const inDoubt: Rule = overview => {
  const waiting = inPlace(overview.groups).filter(([, { oldestDoubtMs = 0 }]) => oldestDoubtMs > maxDoubtMs)
  if (waiting.length === 0) return undefined
  const count = waiting.reduce((sum, [, group]) => sum + group.inDoubt, 0)
  const oldestMs = Math.max(...waiting.map(([, { oldestDoubtMs = 0 }]) => oldestDoubtMs))
  const names = listed(waiting.map(([name]) => name))
  return {
    trouble: 'inDoubt',
    level: 'warn',
    headline: count === 1 ? 'One transaction is in doubt.' : `${count} transactions are in doubt.`,
    reason: `${names} ${are(waiting.length)} waiting for a commit decision. The longest wait so far is ${roundedDuration(oldestMs)}.`,
    requests: 'The affected rows stay locked until the decision arrives. Other requests are served.',
    wayOut: remediesFor(overview, after => missing(after) === ''),
    atMs: overview.atMs - oldestMs,
  }
}

const down: Rule = overview => {
  const nodes = downNodes(overview)
  if (nodes.length === 0) return undefined
  return {
    trouble: 'down',
    level: 'warn',
    headline: `${capitalized(inWords(nodes.length))} ${nodes.length === 1 ? 'node is' : 'nodes are'} down.`,
    reason: `${missing(overview)}. ${toleranceText(overview)}`,
    requests: `${whatNodesServe(overview)}.${recoveryAdvice(nodes)}${replacementAdvice(overview, nodes)}`,
    wayOut: remediesFor(overview, after => downNodes(after).length === 0),
    ...since(nodes.map(([, { sinceMs }]) => sinceMs)),
  }
}

/** For nodes that are not down because of an injected fault. */
function recoveryAdvice(nodes: readonly [string, NodeView][]): string {
  const advice = nodes.flatMap(([id, { state, detail }]) => {
    if (state === 'killed' || state === 'paused') return []
    if (state === 'silent') return [`Check the host and the log of ${id}.`]
    if (detail !== undefined) return [`${id}: ${detail}.`]
    return state === 'starting' ? [`${id} will serve requests once it has caught up.`] : [`Restart ${id}.`]
  })
  return advice.map(sentence => ` ${sentence}`).join('')
}

/** Only the operator knows whether a node comes back. */
function replacementAdvice({ nodes, groups }: HealthInput, down: readonly [string, NodeView][]): string {
  const staying = Object.keys(nodes).filter(id => nodes[id]?.change === undefined)
  const others = staying.filter(id => !nodes[id]?.readReplica && !down.some(([one]) => one === id))
  const mayShrink = Object.values(groups).every(({ members }) => members.length <= others.length)
  return down
    .filter(([id, { state }]) => staying.includes(id) && ['silent', 'stopped', 'refused'].includes(state))
    .map(([id]) => {
      const without = mayShrink ? ` or decommission it (synod drain ${id})` : ''
      return ` If ${id} is permanently lost, replace it (synod replace ${id})${without}.`
    })
    .join('')
}

const cutOff: Rule = overview => {
  const { cutOff, pairs } = separationOf(overview)
  const [pair] = pairs
  if (cutOff.length === 0 && pair === undefined) return undefined
  const away = `${listed(cutOff)} ${are(cutOff.length)} isolated`
  const apart =
    pairs.length === 1
      ? `${pair?.join(' and ')} cannot reach each other`
      : 'Some nodes cannot reach each other'
  const wayOut = remediesFor(overview, after => missing(after) === '')
  const network =
    Object.keys(overview.faults).length > 0
      ? ''
      : ' Check the network between the nodes. They reconnect automatically.'
  const isWhole = cutOff.length === 0 && !isPartial(overview) && messageLoss(overview) === undefined
  return {
    trouble: 'cutOff',
    level: 'warn',
    headline: `${cutOff.length > 0 ? away : apart}.`,
    reason: isWhole ? toleranceText(overview) : `${whatNodesServe(overview)}.`,
    requests: isWhole
      ? `All requests are served: other nodes relay them, which adds latency.${network}`
      : `Other requests fail. ${failureOutcomes} ${toleranceText(overview)}${network}`,
    wayOut,
    ...since(Object.values(overview.links).map(({ sinceMs }) => sinceMs)),
  }
}

/** How many groups have a leader, and how many more nodes may fail. */
function toleranceText(overview: HealthInput): string {
  const sets = Object.values(overview.replicaSets ?? {})
  const more = Math.min(mayFail(overview), ...sets.map(set => spareIn(overview, set)))
  const rest =
    more === 0
      ? 'one more node failure could cause an outage'
      : `the cluster tolerates ${inWords(more)} more node ${more === 1 ? 'failure' : 'failures'}`
  return `${capitalized(leadersText(overview))}; ${rest}.`
}

function leadersText({ groups }: HealthInput): string {
  const all = Object.values(groups)
  const count = all.filter(({ leader }) => leader !== undefined).length
  if (all.length === 1)
    return count === 1 ? 'the only group has a leader' : 'the only group is electing a leader'
  return count === all.length
    ? `all ${count} groups have a leader`
    : `${count} of ${all.length} groups have a leader`
}

/** Rejected or delayed requests are a problem, whatever the cause. */
const refusing: Rule = overview => {
  const missed = whatClientsMiss(overview)
  if (missed === '') return undefined
  const isRefused = Object.values(overview.nodes).some(
    ({ clients: { overloaded = 0, unavailable = 0 } = {} }) => overloaded + unavailable > 0,
  )
  const isUnknown = Object.values(overview.nodes).some(({ clients }) => (clients?.unknown ?? 0) > 0)
  const slower = slowNode(overview)
  return {
    trouble: 'refusing',
    level: 'warn',
    headline: isRefused
      ? 'Some requests are rejected.'
      : isUnknown
        ? 'Some requests have an unknown outcome.'
        : 'Some requests are delayed.',
    reason: `Requests in the last second on ${missed}.${slower === undefined ? '' : ` ${slower.headline}`}`,
    requests: `Other requests are served. ${failureOutcomes}`,
    wayOut: remediesFor(overview, () => false),
  }
}

const slow: Rule = overview => {
  const found = slowNode(overview)
  if (found === undefined) return undefined
  const { headline, reason, remedy, sinceMs } = found
  return {
    trouble: 'slow',
    level: 'warn',
    headline,
    reason,
    ...(remedy !== undefined && { requests: remedy }),
    wayOut: remediesFor(overview, () => false),
    atMs: sinceMs,
  }
}

function healthy(overview: HealthInput): HealthStatus {
  const all = Object.values(overview.nodes)
  const ready = all.filter(({ state }) => state === 'ready').length
  const silent = inPlace(overview.nodes).flatMap(([id, { state }]) => (state === 'silent' ? [id] : []))
  const unheard =
    silent.length === 0
      ? ''
      : ` ${listed(silent)} ${are(silent.length)} reachable from the other nodes, but not from here.`
  const nodes = all.length === 1 ? 'The only node is ready' : `${ready} of ${all.length} nodes are ready`
  const reason = `${nodes}, ${leadersText(overview)}, no transaction is stuck.${unheard}`
  return { trouble: 'none', level: 'fine', headline: 'Healthy.', reason, wayOut: [] }
}

/** The most severe first. */
const rules: readonly Rule[] = [
  violated,
  fenced,
  unavailable,
  unheard,
  leaderless,
  voteless,
  full,
  inDoubt,
  down,
  cutOff,
  messageLoss,
  refusing,
  failingBackups,
  electing,
  slow,
  overview => impairments(overview)[0],
  delayedCommits,
  unreachableNodes,
  overview => alertStatuses(overview)[0],
  unlistedMembers,
]

function since(times: readonly (number | undefined)[]): { readonly atMs?: number } {
  const known = times.filter(time => time !== undefined)
  return known.length === 0 ? {} : { atMs: Math.min(...known) }
}
