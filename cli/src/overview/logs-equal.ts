/** Compares the logs of replicas by their digests, which the nodes report in each poll. */
import type { MemberStatusReport, NodeStatusReport } from '@synod/cluster/node/status/node-status.ts'

export interface Comparison {
  /** The first difference that was found. */
  readonly difference?: string
  /** How much was compared and is equal: in each group a majority, or all its members. */
  readonly equal: 'none' | 'majority' | 'all'
}

type Member = Pick<MemberStatusReport, 'digests' | 'applied'> & { readonly node: string }

export function compareLogs(answers: readonly NodeStatusReport[]): Comparison {
  const groups = answers[0]?.groups ?? []
  let equal: Comparison['equal'] = groups.length === 0 ? 'none' : 'all'
  for (const { group, members } of groups) {
    const heard = answers.flatMap(({ node, groups }): Member[] => {
      const member = groups.find(one => one.group === group)?.member
      return member === undefined ? [] : [{ ...member, node }]
    })
    // The digest of a slot covers all slots before it, so each member needs to share one slot with the newest only.
    const [newest, ...others] = heard.sort((one, other) => other.applied - one.applied)
    if (newest === undefined) return { equal: 'none' }
    const slots = others.map(other => ({ other, slot: lastCommon(newest, other) }))
    const different = slots.find(({ other, slot }) => newest.digests[slot] !== other.digests[slot])
    if (different !== undefined) {
      const { other, slot } = different
      const pair = [newest.node, other.node].sort().join(' and ')
      return {
        equal: 'none',
        difference: `the logs of ${group} on ${pair} differ at or before slot ${slot}`,
      }
    }
    const alike = [newest, ...slots.flatMap(({ other, slot }) => (slot in newest.digests ? [other] : []))]
    const compared = alike.filter(({ node }) => !answers[0]?.readReplicas?.includes(node)).length
    if (alike.length === 1 || compared * 2 <= members.length) return { equal: 'none' }
    if (compared < members.length || alike.length < heard.length) equal = 'majority'
  }
  return { equal }
}

/** -1 if they are too far apart. */
function lastCommon(one: Member, other: Member): number {
  const slots = Object.keys(one.digests).filter(slot => slot in other.digests)
  return Math.max(-1, ...slots.map(Number))
}
