/** The health status while messages or commits are lost or delayed, although every node is connected. */
import { slowAboveMs } from '@synod/cluster/node/status/health-rules.ts'
import { faultText } from '@synod/cluster/recording/event-log/fault-text.ts'
import { inMilliseconds, listed } from '@synod/cluster/text/format.ts'
import { isMessageFault } from '../faults.ts'
import type { FaultView, HealthInput, HealthStatus } from '../overview.ts'
import { failureOutcomes } from './outcomes.ts'
import { remediesFor } from './remedies.ts'

type Kind = FaultView['order']['kind']

export function messageLoss(overview: HealthInput): HealthStatus | undefined {
  return injected(overview, ['drop'], {
    trouble: 'cutOff',
    headline: 'Messages are lost.',
    requests: `Requests that need these messages are slower, or fail. ${failureOutcomes}`,
  })
}

/** The most severe first. */
export function impairments(overview: HealthInput): HealthStatus[] {
  const slower = `Requests are slower, and can time out. ${failureOutcomes}`
  const delayed = { trouble: 'slow', headline: 'Messages are delayed.', requests: slower } as const
  return [
    messageLoss(overview),
    injected(overview, ['delay', 'reorder'], delayed) ?? slowLinks(overview, delayed),
    injected(overview, ['duplicate'], {
      trouble: 'slow',
      headline: 'Messages are duplicated.',
      requests: 'Nodes ignore the duplicates, so no request is applied twice.',
    }),
  ].filter(status => status !== undefined)
}

/** `slowNodes` compares nodes with each other, so it does not notice if all disks are slowed. */
export function delayedCommits(overview: HealthInput): HealthStatus | undefined {
  return injected(overview, ['slow-disk'], {
    trouble: 'slow',
    headline: 'Disk commits are delayed.',
    requests: 'Writes that wait for a slow disk take longer.',
  })
}

type Wording = Required<Pick<HealthStatus, 'trouble' | 'headline' | 'requests'>>

function injected(overview: HealthInput, kinds: readonly Kind[], wording: Wording): HealthStatus | undefined {
  const faults = Object.values(overview.faults).filter(({ order }) => {
    if (!kinds.includes(order.kind)) return false
    if (isMessageFault(order)) return order.probability !== 0
    return order.kind === 'slow-disk' && order.delayMs + (order.jitterMs ?? 0) > slowAboveMs.diskMs
  })
  if (faults.length === 0) return undefined
  const texts = faults.map(({ order }) => faultText(order as Parameters<typeof faultText>[0], false))
  return {
    ...wording,
    level: 'warn',
    reason: `Injected ${faults.length === 1 ? 'fault' : 'faults'}: ${texts.join('; ')}.`,
    wayOut: remediesFor(overview, () => false),
    atMs: Math.min(...faults.map(({ sinceMs }) => sinceMs)),
  }
}

function slowLinks({ links }: HealthInput, wording: Wording): HealthStatus | undefined {
  const texts = Object.values(links).flatMap(({ between, rttMs, isDelayed }) =>
    isDelayed && rttMs !== undefined ? [`${inMilliseconds(rttMs)} between ${listed(between)}`] : [],
  )
  if (texts.length === 0) return undefined
  const reason = `A round trip takes ${listed(texts)}, much longer than before.`
  return { ...wording, level: 'warn', reason: `${reason} Check the network and the load.`, wayOut: [] }
}
