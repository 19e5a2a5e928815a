/** The moments of a range that have a name, and the one that gives the page its title. */

import type { Closeup } from '@synod/cluster/recording'
import type { PastView } from '../../../server/history/past.view.ts'
import type { Span } from '../../timeline/spans.ts'

export interface NamedMoment {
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

const bad: ReadonlySet<string> = new Set(['ended', 'gave up', 'cut', 'fault', 'paused'])

/** In the order of time. */
export function momentsIn(
  { events }: Pick<PastView, 'events'>,
  { messages }: Pick<Closeup, 'messages'>,
  { fromMs, toMs }: Span,
): readonly NamedMoment[] {
  const noted = Object.values(events).filter(({ atMs }) => atMs >= fromMs && atMs <= toMs)
  const asked = new Set<string>()
  const votes = messages.flatMap(({ type, from, sentMs }): NamedMoment[] => {
    const started = elections[type]
    if (started === undefined || sentMs < fromMs) return []
    const [node = ''] = from.split('/', 1)
    const hasWon = noted.some(
      ({ mark, text, atMs }) => mark === 'leads' && text.startsWith(`${node} `) && atMs > sentMs,
    )
    if (!hasWon || asked.has(node)) return []
    asked.add(node)
    return [{ atMs: sentMs, text: `${node} starts ${started}`, isBad: false }]
  })
  const named = noted.map(({ atMs, text, why, mark }) => {
    return { atMs, text, ...(why !== undefined && { why }), isBad: bad.has(mark) }
  })
  return [...named, ...votes].sort((one, other) => one.atMs - other.atMs)
}

export interface TakeOver extends Span {
  readonly node: string
  readonly from: string
  readonly groups: readonly string[]
  /** The old leader has died. */
  readonly isDeath: boolean
}

/** Leads that move together are one take-over. */
const togetherMs = 2_000

/** The newest last. From the end of the old lead to the begin of the new one. */
export function takeOversIn({ leads, groups }: Pick<PastView, 'leads' | 'groups'>): readonly TakeOver[] {
  const all = Object.values(leads).sort((one, other) => one.fromMs - other.fromMs)
  const found: TakeOver[] = []
  for (const lead of all) {
    const before = all.findLast(one => one.group === lead.group && one.fromMs < lead.fromMs)
    if (before?.toMs === undefined || before.node === lead.node || groups[lead.group] === undefined) continue
    const last = found.at(-1)
    const isSame =
      last?.node === lead.node && last.from === before.node && lead.fromMs - last.toMs < togetherMs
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
  const placeOf = (group: string) => groups[group]?.place ?? 0
  return found.map(one => ({
    ...one,
    groups: one.groups.toSorted((group, other) => placeOf(group) - placeOf(other)),
  }))
}

/** The one that a span of time is about: the last that ends in it. A death counts more than what followed it. */
export function takeOverIn(all: readonly TakeOver[], fromMs: number, toMs: number): TakeOver | undefined {
  const within = all.filter(one => one.toMs >= fromMs && one.toMs <= toMs)
  return within.findLast(({ isDeath }) => isDeath) ?? within.at(-1)
}

export function takeOverWords({ node, from, groups }: TakeOver): string {
  return `${node} takes over ${groups.join(' and ')} from ${from}`
}
