/** The outcome that a crash of the coordinator would have had, at each point of a request trace. */
import type { Trace } from '@synod/cluster/recording'

export interface CrashPoint {
  readonly fromMs: number
  /** Absent for the last crash point, which is open-ended. */
  readonly toMs?: number
  /** `either`: all or nothing, and unknown until the next leader has recovered the log. */
  readonly outcome: 'nothing' | 'either' | 'committed'
  /** Alternative labels, longest first. The diagram shows the first that fits. */
  readonly words: readonly string[]
}

interface RequestSummary {
  readonly edge: string
  readonly asked: string
  readonly committedMs?: number
}

export function crashPoints({ choices, phases, startMs }: Trace, request: RequestSummary) {
  const { committedMs, edge } = request
  const coordinators = phases.filter(({ role }) => role === 'coordinates').map(({ group }) => group)
  const deciding = choices.findLast(({ group, step }) => coordinators.includes(group) && isDecision(step))
  if (deciding === undefined) return undefined
  const { node } = deciding
  const isShop = request.asked.startsWith('Checkout')
  const nothing = isShop ? 'nothing is sold' : 'no changes'
  const retry = edge === node ? 'the client must retry' : `${edge} retries with the next leader`
  if (committedMs === undefined) {
    const words = [`no changes at any crash point; ${retry}`, 'no changes at any crash point', nothing]
    return { node, moments: [{ fromMs: 0, outcome: 'nothing', words }] } as const
  }
  const decidingMs = Math.min(deciding.beganMs - startMs, committedMs)
  const isCrossGroup = new Set(choices.map(({ group }) => group)).size > 1
  const next = isCrossGroup
    ? 'still committed; the next leader completes it'
    : 'still committed; the next leader recovers it'
  const moments: readonly CrashPoint[] = [
    { fromMs: 0, toMs: decidingMs, outcome: 'nothing', words: [`${nothing}; ${retry}`, nothing, 'nothing'] },
    { fromMs: decidingMs, toMs: committedMs, outcome: 'either', words: ['all or nothing', 'either'] },
    { fromMs: committedMs, outcome: 'committed', words: [next, 'still committed', 'committed'] },
  ]
  return { node, moments: moments.filter(({ fromMs, toMs }) => toMs === undefined || toMs > fromMs) }
}

function isDecision(step: string): boolean {
  return step === 'committed' || step === 'refused' || step === 'aborted'
}
