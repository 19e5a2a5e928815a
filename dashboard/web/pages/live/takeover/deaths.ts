/** What became of the groups of each leader that died. */
import type { Overview } from '@synod/cli/overview'
import type { PastView } from '../../../../server/history/past.view.ts'
import type { IncidentSummary } from '../../../../server/incidents/incidents.view.ts'
import { durationText } from '../../../components/numbers.ts'
import type { Span } from '../../../timeline/spans.ts'
import { takeOversIn } from '../../timeline/landmarks.ts'

/** From the death until all its groups have a leader again. */
export interface Death extends Span {
  readonly node: string
  /** The new leaders. */
  readonly heirs: readonly string[]
  readonly groups: readonly string[]
}

/** The groups of a dead node find their leaders within this time of each other. */
const togetherMs = 2_000

/** The newest last. */
export function deathsIn(past: Pick<PastView, 'leads' | 'groups'>): readonly Death[] {
  const found: Death[] = []
  for (const { node, from, fromMs, toMs, groups, isDeath } of takeOversIn({
    ...past,
    leads: winners(past.leads),
  })) {
    if (!isDeath) continue
    const last = found.at(-1)
    const own: Death = { node: from, heirs: [node], groups, fromMs, toMs }
    if (last?.node !== from || Math.abs(fromMs - last.fromMs) > togetherMs) found.push(own)
    else {
      found[found.length - 1] = {
        node: from,
        heirs: [...new Set([...last.heirs, node])],
        groups: [...last.groups, ...groups],
        fromMs: Math.min(last.fromMs, fromMs),
        toMs: Math.max(last.toMs, toMs),
      }
    }
  }
  return found
}

/** Two candidates can win the same round in quick succession. The failover ends with the second one. */
function winners(leads: PastView['leads']): PastView['leads'] {
  const all = Object.entries(leads)
  const round = (ballot = ''): number => Number.parseInt(ballot, 10)
  const winning = all.filter(([, lead]) =>
    all.every(([, next]) => {
      const isRival = next.group === lead.group && round(next.ballot) === round(lead.ballot)
      return !isRival || next.fromMs <= lead.fromMs || next.fromMs > lead.fromMs + togetherMs
    }),
  )
  return Object.fromEntries(winning)
}

/** `n1 failed. Failover to n2 took 15 ms.` */
export function deathWords({ node, heirs, fromMs, toMs }: Death): string {
  return `${node} failed. Failover to ${heirs.join(' and ')} took ${durationText(Math.max(0, toMs - fromMs))}.`
}

/** The incident's figures, which may cover several failures. Only a later consistency check shows that nothing was lost. */
export function costWords(
  { toMs }: Span,
  incident: Pick<IncidentSummary, 'failures' | 'longestWait'> | undefined,
  proof: Overview['proof'],
  isShop: boolean,
): string {
  const isVerified = (proof?.atMs ?? 0) > toMs && proof?.violatedMs === undefined
  const lost = !isVerified ? 'Consistency check pending' : isShop ? '0 orders lost' : 'No data lost'
  const wait = incident?.longestWait && `The longest wait was ${incident.longestWait}`
  return `${[incident && `${incident.failures} during this incident`, wait, lost].filter(Boolean).join('. ')}.`
}

/** About a tenth of a second, with the death and its heirs. */
export function closeTo({ fromMs, toMs }: Span): { readonly from: number; readonly to: number } {
  return { from: Math.floor(fromMs - 30), to: Math.ceil(Math.max(toMs + 30, fromMs + 70)) }
}
