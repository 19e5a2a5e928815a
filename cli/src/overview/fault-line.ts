/** The command line that orders the same fault as a page: `cluster fault kill n1`. */
import type { FaultOrderInput } from '@synod/cluster/launcher/faults/fault-requests.ts'

/** Without `pnpm`. */
export function faultLine(order: FaultOrderInput): string {
  return ['cluster fault', order.kind, ...wordsOf(order)].join(' ')
}

function wordsOf(order: FaultOrderInput): readonly string[] {
  switch (order.kind) {
    case 'kill':
    case 'pause':
    case 'resume':
    case 'restart':
      return [order.node]
    case 'heal':
      return []
    case 'end':
      return [order.fault]
    case 'partition': {
      const sides = order.sides.map(side => side.join(',')).join('|')
      return [`'${sides}'`, ...(order.oneWay === true ? ['--one-way'] : []), ...ending(order)]
    }
    case 'slow-disk':
      return [order.node, ...delay(order), ...ending(order), ...option('seed', order.seed)]
    case 'crash':
      return [
        order.node,
        ...option('at', order.messageType),
        ...option('count', order.count),
        ...option('when', order.when),
        ...option('group', order.group),
        ...(order.restart === true ? ['--restart'] : []),
      ]
    default:
      return [
        ...(order.kind === 'delay' ? delay(order) : []),
        ...option('type', order.messageType),
        ...option('from', order.from),
        ...option('to', order.to),
        ...option('probability', order.probability),
        ...ending(order),
        ...option('seed', order.seed),
      ]
  }
}

function delay({ delayMs, jitterMs }: { readonly delayMs: number; readonly jitterMs?: number | undefined }) {
  return [String(delayMs), ...option('jitter', jitterMs)]
}

function ending({ durationMs }: { readonly durationMs?: number | undefined }): readonly string[] {
  return option('seconds', durationMs === undefined ? undefined : durationMs / 1_000)
}

function option(name: string, value: string | number | undefined): readonly string[] {
  return value === undefined ? [] : [`--${name}`, String(value)]
}
