/** The health status of a cluster whose founder can create a second one (cluster/src/node/members/SPEC.md, ME19). */
import type { NodeStatusReport, UnlistedStatus } from '@synod/cluster/node/status/node-status.ts'
import { listed } from '@synod/cluster/text/format.ts'
import type { HealthStatus } from './overview.ts'

type WithUnlisted = { readonly unlisted?: UnlistedStatus }

export function unlistedOf(answers: readonly NodeStatusReport[]): WithUnlisted {
  const [unlisted] = answers.flatMap(answer => answer.unlisted ?? [])
  return unlisted === undefined ? {} : { unlisted }
}

export function unlistedMembers({ unlisted }: WithUnlisted): HealthStatus | undefined {
  if (unlisted === undefined) return undefined
  const { founder, members, remedy } = unlisted
  return {
    trouble: 'alert',
    level: 'warn',
    headline: `${founder} can create a second cluster.`,
    reason: `Its configuration does not list ${listed(members)}, which risks a split brain after a disk loss.`,
    requests: remedy,
    wayOut: [],
  }
}
