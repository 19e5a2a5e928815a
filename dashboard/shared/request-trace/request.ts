/** Summarizes a request and its outcome for readers who do not know the API. */

import type { Followed as Found } from '@synod/cli'
import { isFailedStep } from '@synod/cluster/recording'
import { titleOfRequest } from '../request-names.ts'

export type Followed = Pick<Found, 'request' | 'trace' | 'missing'>

/** `unknown`: the response reported an unknown outcome. `gone`: the client disconnected first. */
export type Ending =
  | 'running'
  | 'committed'
  | 'answered'
  | 'refused'
  | 'not carried out'
  | 'unknown'
  | 'gone'
  | 'failed'

const endings: Readonly<Record<string, Ending>> = {
  running: 'running',
  gone: 'gone',
  'outcome-unknown': 'unknown',
  unavailable: 'not carried out',
  overloaded: 'not carried out',
  'insufficient-storage': 'not carried out',
  'internal-error': 'failed',
}

export function requestOf({ request, trace }: Followed, nowMs: number) {
  const { outcome, status, node: edge, transaction } = request
  const hasCommitted = trace.choices.some(({ step }) => step === 'committed')
  // The group's records may be missing.
  const ending = endingOf(request, hasCommitted || transaction !== undefined)
  const [, waited] = trace.explanation.split(', of which ')
  const waits = trace.path.filter(({ wait }) => wait?.why === 'a lock')
  const attempts = trace.phases.filter(({ name, role }) => role === 'coordinates' && name === 'preparing')
  return {
    edge,
    asked: titleOfRequest(request),
    ending,
    tookMs: ending === 'running' ? Math.max(0, nowMs - trace.startMs) : request.tookMs,
    ...(ending === 'refused' && outcome !== ending && { because: reasonOf(outcome) }),
    ...(status > 0 && { status }),
    ...(transaction !== undefined && { transaction }),
    attempts: Math.max(1, attempts.length),
    ...(waited !== undefined && { waited }),
    lockedMs: waits.reduce((sum, { fromMs, toMs }) => sum + toMs - fromMs, 0),
  }
}

function endingOf(request: Followed['request'], hasCommitted: boolean): Ending {
  const { outcome } = request
  if (isFailedStep(request)) return 'failed'
  if (outcome === 'ok') return hasCommitted ? 'committed' : 'answered'
  return endings[outcome] ?? 'refused'
}

/** `outOfStock` → `out of stock`, `not-found` → `not found` */
function reasonOf(outcome: string): string {
  return outcome
    .replace(/([a-z])([A-Z])/g, '$1 $2')
    .replaceAll('-', ' ')
    .toLowerCase()
}
