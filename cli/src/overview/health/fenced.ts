/** [ND73] The health status while a node has stopped serving. Its own reason includes the remedy. */
import { have, listed } from '@synod/cluster/text/format.ts'
import { inPlace } from '../majority.ts'
import type { HealthInput, HealthStatus } from '../overview.ts'
import { failureOutcomes } from './outcomes.ts'

export function fenced({ nodes }: HealthInput): HealthStatus | undefined {
  const affected = inPlace(nodes).filter(([, { isFenced }]) => isFenced)
  if (affected.length === 0) return undefined
  const names = listed(affected.map(([id]) => id))
  return {
    trouble: 'fenced',
    level: 'bad',
    headline: `${names} ${have(affected.length)} stopped serving requests.`,
    reason: [...new Set(affected.map(([, { detail = '' }]) => `Cause: ${detail}.`))].join(' '),
    requests: `Requests to ${names} fail. ${failureOutcomes}`,
    wayOut: [],
  }
}
