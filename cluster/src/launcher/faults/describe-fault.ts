/** Apart from the schemas, because the dashboard's pages use it, and cannot load their imports. */
import type { FaultOrder, MessageFault, SlowDisk } from './fault-requests.ts'

const steps = { before: 'before', handled: 'after handling', committed: 'after committing' }

/** One line for lists. */
export function describeFault(order: FaultOrder): string {
  switch (order.kind) {
    case 'kill':
    case 'pause':
    case 'resume':
    case 'restart':
      return `${order.kind} ${order.node}`
    case 'heal':
      return 'heal'
    case 'end':
      return `end ${order.fault}`
    case 'partition':
      return `partition ${order.sides.map(side => side.join(',')).join(order.oneWay ? '>' : '|')}${until(order)}`
    case 'slow-disk':
      return `slow-disk ${order.node}${span(order)}${until(order)}`
    case 'crash': {
      const which = order.count === 1 ? '' : ` number ${order.count}`
      const where = order.group === undefined ? '' : ` of ${order.group}`
      return `crash ${order.node} ${steps[order.when]} ${order.messageType}${which}${where}`
    }
    default: {
      const what = order.messageType === undefined ? 'messages' : order.messageType
      const often = order.probability < 1 ? ` p=${order.probability}` : ''
      return `${order.kind} ${what} ${order.from ?? '*'}→${order.to ?? '*'}${span(order)}${often}${until(order)}`
    }
  }
}

function span(order: MessageFault | SlowDisk): string {
  if (!('delayMs' in order)) return ''
  const maxMs = order.delayMs + ('jitterMs' in order ? order.jitterMs : 0)
  return maxMs > order.delayMs ? ` ${order.delayMs} to ${maxMs} ms` : ` ${order.delayMs} ms`
}

function until({ durationMs }: { readonly durationMs?: number | undefined }): string {
  return durationMs === undefined ? '' : ` for ${durationMs / 1000} s`
}
