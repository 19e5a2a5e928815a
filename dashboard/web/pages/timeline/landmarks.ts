/** Landmarks: the labelled events of a range, and the takeover that gives the page its title. */

import type { TimeSlice } from '@synod/cluster/recording'
import type { PastView } from '../../../server/history/past.view.ts'
import { inDisplayOrder } from '../../components/display-order.ts'
import type { Span } from '../../timeline/spans.ts'

export interface Landmark {
  readonly atMs: number
  readonly text: string
  readonly why?: string
  readonly isBad: boolean
}

/** By the type of their first message. */
const elections: Readonly<Record<string, string>> = {
  preVote: 'an election',
  startViewChange: 'a view change',
}

const failureMarks: ReadonlySet<string> = new Set(['ended', 'gave up', 'cut', 'fault', 'paused'])

/** Oldest first. */
export function landmarksIn(
  { events }: Pick<PastView, 'events'>,
  { messages }: Pick<TimeSlice, 'messages'>,
  { fromMs, toMs }: Span,
): readonly Landmark[] {
  const noted = Object.values(events).filter(({ atMs }) => atMs >= fromMs && atMs <= toMs)
  const candidates = new Set<string>()
  const votes = messages.flatMap(({ type, from, sentMs }): Landmark[] => {
    const started = elections[type]
    if (started === undefined || sentMs < fromMs) return []
    const [node = ''] = from.split('/', 1)
    const hasWon = noted.some(({ leader, atMs }) => leader === node && atMs > sentMs)
    if (!hasWon || candidates.has(node)) return []
    candidates.add(node)
    return [{ atMs: sentMs, text: `${node} starts ${started}`, isBad: false }]
  })
  const named = noted.map(({ atMs, text, why, mark }) => {
    return { atMs, text, ...(why !== undefined && { why }), isBad: failureMarks.has(mark) }
  })
  return [...named, ...votes].sort((one, other) => one.atMs - other.atMs)
}

export interface TakeOver extends Span {
  readonly node: string
  readonly from: string
  readonly groups: readonly string[]
  /** The old leader crashed. */
  readonly isDeath: boolean
}

/** Leader changes within this time are one takeover. */
const takeOverWindowMs = 2_000

/** Oldest first. Each lasts from the end of the old leadership to the start of the new one. */
export function takeOversIn({ leads, groups }: Pick<PastView, 'leads' | 'groups'>): readonly TakeOver[] {
  const all = Object.values(leads).sort((one, other) => one.fromMs - other.fromMs)
  const found: TakeOver[] = []
  for (const lead of all) {
    const before = all.findLast(one => one.group === lead.group && one.fromMs < lead.fromMs)
    if (before?.toMs === undefined || before.node === lead.node || groups[lead.group] === undefined) continue
    const last = found.at(-1)
    const isSame =
      last?.node === lead.node && last.from === before.node && lead.fromMs - last.toMs < takeOverWindowMs
    const isDeath = before.end === 'died'
    const took = { node: lead.node, from: before.node, fromMs: before.toMs, toMs: lead.fromMs, isDeath }
    if (!isSame) found.push({ ...took, groups: [lead.group] })
    else {
      found[found.length - 1] = {
        ...took,
        fromMs: Math.min(last.fromMs, took.fromMs),
        isDeath: last.isDeath || isDeath,
        groups: [...last.groups, lead.group],
      }
    }
  }
  return found.map(one => ({ ...one, groups: inDisplayOrder(groups, one.groups) }))
}

/** The last takeover that ends in the range. A crash takes priority over later changes. */
export function takeOverIn(all: readonly TakeOver[], fromMs: number, toMs: number): TakeOver | undefined {
  const within = all.filter(one => one.toMs >= fromMs && one.toMs <= toMs)
  return within.findLast(({ isDeath }) => isDeath) ?? within.at(-1)
}

export function takeOverText({ node, from, groups }: TakeOver): string {
  return `${node} takes over ${groups.join(' and ')} from ${from}`
}
