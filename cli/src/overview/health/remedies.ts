/** Remedies for injected faults, each as a label, a command line and a fault request. */
import type { FaultOrderInput } from '@synod/cluster/launcher/faults/fault-requests.ts'
import { faultLine } from '../fault-line.ts'
import type { HealthInput, LinkView, NodeView, Remedy } from '../overview.ts'

const resetAll: Remedy = {
  words: 'Clear injected faults',
  command: 'cluster fault reset',
  order: { kind: 'reset' },
}

function remedy(words: string, order: FaultOrderInput): Remedy {
  return { words, command: faultLine(order), order }
}

const names = {
  drop: 'message loss',
  delay: 'message delay',
  duplicate: 'message duplication',
  reorder: 'message reordering',
  'slow-disk': 'disk delay',
  crash: 'crash point',
} as const

/** `id`: as in `cluster fault list`. */
export function undoOf(id: string, order: FaultOrderInput): Remedy {
  switch (order.kind) {
    case 'kill':
      return remedy(`Restart ${order.node}`, { kind: 'restart', node: order.node })
    case 'pause':
      return remedy(`Resume ${order.node}`, { kind: 'resume', node: order.node })
    case 'partition':
      return remedy('Heal the partition', { kind: 'end', fault: id })
    case 'resume':
    case 'restart':
    case 'heal':
    case 'end':
      return resetAll
    default:
      return remedy(`Clear ${names[order.kind]}`, { kind: 'end', fault: id })
  }
}

/** The remedies that each resolve the problem alone. If none does, the remedy is to clear all active faults. */
export function remediesFor(
  overview: HealthInput,
  isResolved: (after: HealthInput) => boolean,
): readonly Remedy[] {
  const faults = Object.values(overview.faults).filter(({ undo }) => undo !== undefined)
  // Partitions may overlap, so the status offers to heal them together.
  const isSingle = faults.filter(({ kind }) => kind === 'partition').length === 1
  const heal = remedy(isSingle ? 'Heal the partition' : 'Heal all partitions', { kind: 'heal' })
  const undone = faults.flatMap(({ kind, undo }) => (kind === 'partition' ? heal : (undo ?? [])))
  const distinct = [...new Map(undone.map(remedy => [remedy.command, remedy])).values()]
  const sufficient = distinct.filter(remedy => remedy !== resetAll && isResolved(after(overview, remedy)))
  if (sufficient.length > 0) return sufficient
  return distinct.length === 0 ? [] : distinct.length === 1 ? distinct : [resetAll]
}

/** Predicts the overview after a remedy. */
function after(overview: HealthInput, { order }: Remedy): HealthInput {
  if (order?.kind === 'heal')
    return { ...overview, links: relinked(overview, ({ cut }) => cut !== undefined) }
  if (order?.kind !== 'restart' && order?.kind !== 'resume') return overview
  const { node } = order
  const nodes: Record<string, NodeView> = { ...overview.nodes }
  const view = nodes[node]
  if (view !== undefined) nodes[node] = { ...view, state: 'ready' }
  const links = relinked(overview, ({ between, cut }) => cut === undefined && between.includes(node))
  return { ...overview, nodes, links }
}

function relinked({ links }: HealthInput, isRestored: (link: LinkView) => boolean): HealthInput['links'] {
  const all = Object.entries(links).map(([name, link]): [string, LinkView] => {
    if (!isRestored(link)) return [name, link]
    const { cut, silent, sinceMs, ...restored } = link
    return [name, restored]
  })
  return Object.fromEntries(all)
}
