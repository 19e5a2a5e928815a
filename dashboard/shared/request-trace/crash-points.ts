/** What a crash of the node that decides would have meant, at each moment of a story. */
import type { Trace } from '@synod/cluster/recording'

export interface CrashMoment {
  readonly fromMs: number
  /** Absent for the last one, which lasts for good. */
  readonly toMs?: number
  /** What would be true afterwards. `either`: all or nothing, and nobody can tell which before the next leader has. */
  readonly outcome: 'nothing' | 'either' | 'committed'
  /** The longest first: a picture shows the first that has room. */
  readonly words: readonly string[]
}

interface About {
  readonly edge: string
  readonly asked: string
  readonly committedMs?: number
}

export function crashMoments({ choices, phases, startMs }: Trace, about: About) {
  const { committedMs, edge } = about
  const coordinators = phases.filter(({ role }) => role === 'coordinates').map(({ group }) => group)
  const deciding = choices.findLast(({ group, step }) => coordinators.includes(group) && isDecision(step))
  if (deciding === undefined) return undefined
  const { node } = deciding
  const isShop = about.asked.startsWith('Checkout')
  const nothing = isShop ? 'nothing is sold' : 'no changes'
  const again = edge === node ? 'the client must retry' : `${edge} retries with the next leader`
  if (committedMs === undefined) {
    const words = [`no changes at any crash point; ${again}`, 'no changes at any crash point', nothing]
    return { node, moments: [{ fromMs: 0, outcome: 'nothing', words }] } as const
  }
  const decidingMs = Math.min(deciding.beganMs - startMs, committedMs)
  const isShared = new Set(choices.map(({ group }) => group)).size > 1
  const next = isShared
    ? 'still committed; the next leader completes it'
    : 'still committed; the next leader recovers it'
  const moments: readonly CrashMoment[] = [
    { fromMs: 0, toMs: decidingMs, outcome: 'nothing', words: [`${nothing}; ${again}`, nothing, 'nothing'] },
    { fromMs: decidingMs, toMs: committedMs, outcome: 'either', words: ['all or nothing', 'either'] },
    { fromMs: committedMs, outcome: 'committed', words: [next, 'still committed', 'committed'] },
  ]
  return { node, moments: moments.filter(({ fromMs, toMs }) => toMs === undefined || toMs > fromMs) }
}

function isDecision(step: string): boolean {
  return step === 'committed' || step === 'refused' || step === 'aborted'
}
