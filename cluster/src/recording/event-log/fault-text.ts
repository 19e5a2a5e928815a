/** Deliberate faults in plain words, from the orders that the launcher notes. */
import type { Json } from '@synod/runtime/protocol'

type Order = Readonly<Record<string, Json>>

const done: Readonly<Record<string, string>> = {
  drop: 'dropped',
  delay: 'delayed',
  duplicate: 'duplicated',
  reorder: 'reordered',
}

/** `isOver`: the fault has ended. */
export function faultWords(order: Order, isOver: boolean): string {
  const lasting = typeof order.durationMs === 'number' && !isOver ? ` for ${order.durationMs / 1_000} s` : ''
  if (Array.isArray(order.sides)) return partition(order.sides, order.oneWay === true, isOver) + lasting
  if (order.kind === 'slow-disk') return slowDisk(order, isOver) + lasting
  if (order.kind === 'crash') return crash(order, isOver)
  const action = done[String(order.kind ?? order.action)]
  // A rule that a node got from somebody else.
  if (action === undefined)
    return `${isOver ? 'cleared: ' : ''}${order.text ?? order.id ?? 'a fault'}${lasting}`
  const ends = [
    typeof order.from === 'string' ? ` from ${order.from}` : '',
    typeof order.to === 'string' ? ` to ${order.to}` : '',
  ].join('')
  const type = typeof order.messageType === 'string' ? `${order.messageType} messages` : 'messages'
  const share = typeof order.probability === 'number' ? Math.round(order.probability * 100) : 100
  const which = `${share < 100 ? `${share}% of ` : ''}${type}${ends}`
  if (isOver) return `${which} are no longer ${action}`
  const by = order.kind === 'delay' ? ` by ${between(order)} ms` : ''
  return `${which} are ${action}${by}${lasting}`
}

function partition(sides: readonly Json[], oneWay: boolean, isOver: boolean): string {
  const [first = '', ...others] = sides.map(side => (Array.isArray(side) ? side.join(', ') : String(side)))
  const again = isOver ? ' again' : ''
  if (!oneWay) {
    return `${[first, ...others].join(' and ')} ${isOver ? 'can' : 'cannot'} reach each other${again}`
  }
  return `${others.join(' and ')} ${isOver ? 'can' : 'cannot'} receive from ${first}${again}`
}

function slowDisk(order: Order, isOver: boolean): string {
  if (isOver) return `the disk of ${order.node} is no longer slow`
  return `each disk commit on ${order.node} takes ${between(order)} ms longer`
}

function between({ delayMs, jitterMs = 0 }: Order): string {
  return Number(jitterMs) > 0 ? `${delayMs} to ${Number(delayMs) + Number(jitterMs)}` : String(delayMs)
}

const steps: Readonly<Record<string, string>> = {
  before: 'before it handles',
  handled: 'before it commits',
  committed: 'after it commits',
}

function crash({ node, messageType, count, when, group, happened }: Order, isOver: boolean): string {
  if (isOver) return `${node} ${happened === true ? 'crashed' : 'will no longer crash'} at ${messageType}`
  const which = Number(count) > 1 ? `${messageType} number ${count}` : `the next ${messageType}`
  const where = typeof group === 'string' ? ` of ${group}` : ''
  return `${node} will crash ${steps[String(when)]} ${which}${where}`
}
