/** The health status after a failed consistency check. */

import type { NodeStatusReport } from '@synod/cluster/node/status/node-status.ts'
import { capitalized } from '@synod/cluster/text/format.ts'
import { mismatchRemedy } from '../../verify/mismatch.ts'
import type { Check, ChecksView, HealthInput, HealthStatus } from '../overview.ts'

const failures: Readonly<Record<Check, string>> = {
  'replicas equal': 'Replicas differ.',
  money: 'Money is not conserved.',
  goods: 'Stock is not conserved.',
  reads: 'Reads return incorrect values.',
  locks: 'Orphaned locks were found.',
}

const unchecked = { money: 'unknown', goods: 'unknown', locks: 'unknown', reads: 'unknown' } as const

/** Adds a mismatch that the nodes have recorded to the observer's own results. */
export function proofOf(
  answers: readonly NodeStatusReport[],
  own: ChecksView | undefined,
): Pick<HealthInput, 'proof'> {
  const [mismatch] = answers.flatMap(answer => answer.mismatch ?? [])
  if (mismatch === undefined) return own === undefined ? {} : { proof: own }
  const checks = { ...unchecked, ...own?.checks, 'replicas equal': 'violated' } as const
  return { proof: { ...own, checks, detail: mismatch.detail, violatedMs: mismatch.sinceMs } }
}

export function violated({ proof }: HealthInput): HealthStatus | undefined {
  const failed = (Object.keys(failures) as Check[]).find(check => proof?.checks[check] === 'violated')
  if (proof === undefined || failed === undefined) return undefined
  const isMismatch = failed === 'replicas equal'
  return {
    trouble: 'violated',
    level: 'bad',
    headline: failures[failed],
    reason: capitalized(`${proof.detail ?? 'a consistency check failed'}.`),
    requests: isMismatch ? mismatchRemedy : 'Requests are still served.',
    wayOut: [
      {
        words: isMismatch ? 'Compare the replicas again' : 'Show the counterexample',
        command: 'cluster verify',
      },
    ],
    ...(proof.violatedMs === undefined ? {} : { atMs: proof.violatedMs }),
  }
}
