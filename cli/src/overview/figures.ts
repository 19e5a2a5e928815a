/** The figures of the last second, from the sections of NOTES.md. */
import type { DelayFigures } from '@synod/cluster/node/status/health-rules.ts'
import type { NodeStatusReport } from '@synod/cluster/node/status/node-status.ts'
import type { ClientsView, FiguresView, GroupView } from './overview.ts'

const checkout = 'POST /orders/checkout'
const outcomes = ['ok', 'refused', 'unavailable', 'unknown', 'gone'] as const
type Requests = Partial<Record<(typeof outcomes)[number] | 'p99Ms', number>>
type Figured = Pick<NodeStatusReport, 'second'>

function sectionOf<Entry>({ second }: Figured, name: string): Readonly<Record<string, Entry>> {
  return (second[name] ?? {}) as unknown as Readonly<Record<string, Entry>>
}

/** A node that stood still tells the figures of a longer time. */
export function perSecond(node: Figured, count: number): number {
  const { ms = 1_000 } = sectionOf<number>(node, 'node')
  return Math.round((count * 1_000) / ms)
}

export function waitOf(node: Figured): number {
  return sectionOf<number>(node, 'node').waitMs ?? 0
}

/** A node whose disk is fast reports no disk delay. Its median commit stands in for it. */
export function delaysOf(node: Figured): DelayFigures {
  const figures: DelayFigures = sectionOf<number>(node, 'node')
  const { commits } = sectionOf<{ readonly medianMs: number }>(node, 'node')
  return { ...figures, diskMs: figures.diskMs || (commits?.medianMs ?? 0) }
}

export function requestsOf(node: Figured, which: readonly (keyof Requests)[] = outcomes): number {
  const kinds = Object.values(sectionOf<Requests>(node, 'requests'))
  return kinds.reduce((sum, kind) => sum + which.reduce((all, name) => all + (kind[name] ?? 0), 0), 0)
}

export function clientsOf(node: Figured): ClientsView {
  const { overloaded = 0, late = 0 } = sectionOf<number>(node, 'node')
  const rate = (...which: readonly (keyof Requests)[]) => perSecond(node, requestsOf(node, which))
  const all = {
    served: rate('ok', 'refused'),
    overloaded: perSecond(node, overloaded),
    unavailable: rate('unavailable'),
    unknown: rate('unknown'),
    late,
  }
  return Object.fromEntries(Object.entries(all).filter(([, count]) => count > 0))
}

export interface LinkFigures {
  readonly sent?: number
  readonly received?: number
  readonly groups?: Readonly<Record<string, number>>
}

export function linkFigures(node: Figured, peer: string): LinkFigures {
  return sectionOf<LinkFigures>(node, 'links')[peer] ?? {}
}

export function slotsOf(node: Figured, group: string): number {
  return sectionOf<{ readonly slots?: number }>(node, 'groups')[group]?.slots ?? 0
}

export function figuresOf(
  nodes: readonly Figured[],
  groups: Readonly<Record<string, GroupView>>,
): FiguresView {
  const total = (count: (node: Figured) => number) =>
    nodes.reduce((sum, node) => sum + perSecond(node, count(node)), 0)
  const checkouts = nodes.flatMap(node => sectionOf<Requests>(node, 'requests')[checkout] ?? [])
  return {
    checkoutsPerSecond: total(node => sectionOf<Requests>(node, 'requests')[checkout]?.ok ?? 0),
    requestsPerSecond: total(node => requestsOf(node)),
    refusedPerSecond: total(
      node => requestsOf(node, ['unavailable']) + (sectionOf<number>(node, 'node').overloaded ?? 0),
    ),
    ...(checkouts.length === 0 ? {} : { p99Ms: Math.max(...checkouts.map(({ p99Ms = 0 }) => p99Ms)) }),
    mailboxWaitMs: Math.max(0, ...nodes.map(waitOf)),
    inDoubt: Object.values(groups).reduce((sum, group) => sum + group.inDoubt, 0),
  }
}
