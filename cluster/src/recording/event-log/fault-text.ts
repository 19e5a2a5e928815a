/** The text for the start or end of an injected fault, from the request that the launcher logged. */
import type { Json } from '@synod/runtime/protocol'

type FaultRequest = Readonly<Record<string, Json>>

const actions: Readonly<Record<string, string>> = {
  drop: 'dropped',
  delay: 'delayed',
  duplicate: 'duplicated',
  reorder: 'reordered',
}

export function faultText(fault: FaultRequest, isOver: boolean): string {
  const lasting = typeof fault.durationMs === 'number' && !isOver ? ` for ${fault.durationMs / 1_000} s` : ''
  if (Array.isArray(fault.sides)) return partition(fault.sides, fault.oneWay === true, isOver) + lasting
  if (fault.kind === 'slow-disk') return slowDisk(fault, isOver) + lasting
  if (fault.kind === 'crash') return crash(fault, isOver)
  const action = actions[String(fault.kind ?? fault.action)]
  // A rule that did not come from the launcher.
  if (action === undefined)
    return `${isOver ? 'cleared: ' : ''}${fault.text ?? fault.id ?? 'a fault'}${lasting}`
  const ends = [
    typeof fault.from === 'string' ? ` from ${fault.from}` : '',
    typeof fault.to === 'string' ? ` to ${fault.to}` : '',
  ].join('')
  const type = typeof fault.messageType === 'string' ? `${fault.messageType} messages` : 'messages'
  const percent = typeof fault.probability === 'number' ? Math.round(fault.probability * 100) : 100
  const which = `${percent < 100 ? `${percent}% of ` : ''}${type}${ends}`
  if (isOver) return `${which} are no longer ${action}`
  const by = action === 'delayed' && fault.delayMs !== undefined ? ` by ${delayRange(fault)} ms` : ''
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

function slowDisk(fault: FaultRequest, isOver: boolean): string {
  if (isOver) return `the disk of ${fault.node} is no longer slow`
  return `each disk commit on ${fault.node} takes ${delayRange(fault)} ms longer`
}

function delayRange({ delayMs, jitterMs = 0 }: FaultRequest): string {
  return Number(jitterMs) > 0 ? `${delayMs} to ${Number(delayMs) + Number(jitterMs)}` : String(delayMs)
}

const crashPoints: Readonly<Record<string, string>> = {
  before: 'before it handles',
  handled: 'before it commits',
  committed: 'after it commits',
}

function crash({ node, messageType, count, when, group, happened }: FaultRequest, isOver: boolean): string {
  if (isOver) return `${node} ${happened === true ? 'crashed' : 'will no longer crash'} at ${messageType}`
  const which = Number(count) > 1 ? `${messageType} number ${count}` : `the next ${messageType}`
  const where = typeof group === 'string' ? ` of ${group}` : ''
  return `${node} will crash ${crashPoints[String(when)]} ${which}${where}`
}
