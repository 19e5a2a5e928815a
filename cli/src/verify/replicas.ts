/**
 * Replicas agree: their logs are equal at every common slot, and their states are equal if they have applied
 * the same slot. A digest covers all earlier slots, so one common slot checks the whole prefix. Corrupt rows can make
 * states differ despite equal logs.
 */

import type { ShardMap } from '@synod/actors'
import { silence } from './answering.ts'
import type { Finding } from './finding.ts'
import { counted } from './latest.ts'
import { auditGroup, begun, type Cluster, type GroupView, lookAtLogs, type MemberAudit } from './snapshot.ts'

const check = 'replicas'

export function checkReplicas(groups: readonly GroupView[]): Finding {
  const views = groups.map(withReadReplicas)
  return compare(views, [...silence(views), ...views.flatMap(doubtsOf)], 'equal logs and states')
}

function compare(views: readonly GroupView[], doubts: readonly string[], result: string): Finding {
  const different = findDifferences(views)
  if (different !== undefined) return different
  if (doubts.length > 0) return { check, verdict: 'unknown', detail: doubts.join('; ') }
  const members = views.reduce((sum, { audits }) => sum + audits.length, 0)
  return { check, verdict: 'ok', detail: `${views.length} groups, ${members} replicas: ${result}` }
}

function withReadReplicas({ readReplicas, ...view }: GroupView): GroupView {
  const { audits = [], silent = [] } = readReplicas ?? {}
  return { ...view, audits: [...view.audits, ...audits], silent: [...view.silent, ...silent] }
}

const maxAttempts = 6

/** Compares the states of replicas that keep applying commands. */
export async function compareStates(cluster: Cluster, map: ShardMap): Promise<Finding> {
  const views: GroupView[] = []
  for (const group of begun(map)) views.push(await auditAtCommonSlot(cluster, map, group))
  return checkReplicas(views)
}

/** Picks a slot that no replica has passed when the request arrives, but that all reach soon. */
async function auditAtCommonSlot(
  cluster: Cluster,
  map: ShardMap,
  config: Pick<GroupView, 'group' | 'members'>,
): Promise<GroupView> {
  const newest = (view?: GroupView): number =>
    Math.max(0, ...(view?.audits ?? []).map(({ applied }) => applied))
  for (let attempt = 1, margin = 0; ; attempt++) {
    const base = newest((await lookAtLogs(cluster, map)).find(({ group }) => group === config.group))
    const view = withReadReplicas(
      await auditGroup(cluster, map, config, base + margin, attempt < maxAttempts),
    )
    if (attempt === maxAttempts || doubtsOf(view).length === 0 || findDifference(view) !== undefined)
      return view
    const advanced = newest(view) - base
    margin = advanced > margin ? 3 * advanced : 0
  }
}

/** The fallback for a busy cluster whose states cannot be compared. */
export function checkLogs(views: readonly GroupView[]): Finding {
  const finding = compare(views, silence(views), 'equal logs')
  return finding.verdict === 'ok' ? { ...finding, logsOnly: true } : finding
}

/** Names every group, because a node can be wrong in one and hold the only correct copy of another. */
function findDifferences(views: readonly GroupView[]): Finding | undefined {
  const all = views.flatMap(view => findDifference(view) ?? [])
  return all[0] && { ...all[0], detail: all.map(({ detail }) => detail).join('; ') }
}

function findDifference(view: GroupView): Finding | undefined {
  const { group, audits } = view
  for (const [left, right] of pairs(audits)) {
    const differ = (text: string, evidenceOf: (audit: MemberAudit) => unknown): Finding => ({
      check,
      verdict: 'violated',
      detail: `group ${group} on ${left.node} and ${right.node}: ${text}`,
      evidence: { group, [left.node]: evidenceOf(left), [right.node]: evidenceOf(right) },
    })
    const slot = firstDifferentSlot(left, right)
    if (slot !== undefined)
      return differ(`their logs differ at slot ${slot}`, audit => digestsOf(audit).get(slot))
    if (left.applied === right.applied && areDifferent(left.stateHash, right.stateHash)) {
      const text = `their states differ after the same slot ${left.applied} (${variantsText(view, left.applied)})`
      return differ(text, stateOf)
    }
  }
  return undefined
}

/** Which replicas agree with each other. That does not show which of them are correct. */
function variantsText({ audits }: GroupView, slot: number): string {
  const hashed = audits.filter(({ applied, stateHash }) => applied === slot && stateHash !== null)
  const variants = [...Map.groupBy(hashed, ({ stateHash }) => stateHash).values()]
  const nodes = variants.map(equal => equal.map(({ node }) => node).join(' and '))
  return `one state on ${nodes.join(', another on ')}`
}

function areDifferent(left: string | null, right: string | null): boolean {
  return left !== null && right !== null && left !== right
}

function stateOf({ applied, stateHash, size, audit }: MemberAudit) {
  return { applied, stateHash, size, audit }
}

function digestsOf({ applied, digest, digests }: MemberAudit): Map<number, number> {
  return new Map(digest === undefined ? digests : [...digests, [applied, digest]])
}

/** The digest covers all slots up to its own, so the first one that differs is the first known difference. */
function firstDifferentSlot(left: MemberAudit, right: MemberAudit): number | undefined {
  const others = digestsOf(right)
  const different = [...digestsOf(left)].filter(([slot, digest]) => {
    const other = others.get(slot)
    return other !== undefined && other !== digest
  })
  return different.length === 0 ? undefined : Math.min(...different.map(([slot]) => slot))
}

function doubtsOf(view: GroupView): string[] {
  const { group, audits } = view
  if (counted(view).length < audits.length) return [`rows of ${group} changed during the count`]
  const slots = audits.map(({ applied }) => applied)
  const [low, high] = [Math.min(...slots), Math.max(...slots)]
  return slots.length > 1 && low !== high ? [`replicas of ${group} are at slots ${low} to ${high}`] : []
}

function pairs<T>(items: readonly T[]): [T, T][] {
  return items.flatMap((left, at) => items.slice(at + 1).map((right): [T, T] => [left, right]))
}
