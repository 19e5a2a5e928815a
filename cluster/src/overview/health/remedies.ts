/** What ends a fault or a trouble: for a button, for the command line and for a page (../SPEC.md, OV7). */
import type { FaultOrderInput } from '../../launcher/faults/fault-requests.ts'
import { faultLine } from '../fault-line.ts'
import type { Judged, LinkView, NodeView, WayOut } from '../overview.ts'

const resetAll: WayOut = {
  words: 'Clear injected faults',
  command: 'cluster fault reset',
  order: { kind: 'reset' },
}

function way(words: string, order: FaultOrderInput): WayOut {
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
export function undoOf(id: string, order: FaultOrderInput): WayOut {
  switch (order.kind) {
    case 'kill':
      return way(`Restart ${order.node}`, { kind: 'restart', node: order.node })
    case 'pause':
      return way(`Resume ${order.node}`, { kind: 'resume', node: order.node })
    case 'partition':
      return way('Heal the partition', { kind: 'heal' })
    case 'resume':
    case 'restart':
    case 'heal':
    case 'end':
      return resetAll
    default:
      return way(`Clear ${names[order.kind]}`, { kind: 'end', fault: id })
  }
}

/**
 * The ways out that suffice alone, as `isMended` judges the overview after each. If there are none, but faults are
 * active, everything must be undone.
 */
export function waysOut(overview: Judged, isMended: (after: Judged) => boolean): readonly WayOut[] {
  const undone = Object.values(overview.faults).map(({ undo }) => undo ?? resetAll)
  const different = [...new Map(undone.map(way => [way.command, way])).values()]
  const enough = different.filter(way => way !== resetAll && isMended(after(overview, way)))
  if (enough.length > 0) return enough
  return different.length === 0 ? [] : different.length === 1 ? different : [resetAll]
}

/** The overview as it will be once the way out was taken. */
function after(overview: Judged, { order }: WayOut): Judged {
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

function relinked({ links }: Judged, isWhole: (link: LinkView) => boolean): Judged['links'] {
  const all = Object.entries(links).map(([name, link]): [string, LinkView] => {
    if (!isWhole(link)) return [name, link]
    const { cut, silent, sinceMs, ...whole } = link
    return [name, whole]
  })
  return Object.fromEntries(all)
}
