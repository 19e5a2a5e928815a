/** The page title, which states the request's outcome. */
import type { RequestTrace } from '../../../shared/request-trace/request-trace.ts'
import { withUnit } from './times.ts'

type Summary = Pick<RequestTrace, 'asked' | 'ending' | 'because' | 'tookMs' | 'committedMs'>

/** `Checkout of order 7 committed in 10.4 ms` */
export function titleOf({ asked, ending, because, tookMs, committedMs }: Summary): string {
  const took = withUnit(tookMs)
  const hasCommitted = committedMs !== undefined
  switch (ending) {
    case 'running':
      return `${asked} has been running for ${took}`
    case 'refused':
      return `${asked} rejected after ${took}${because === undefined ? '' : `: ${because}`}`
    case 'not carried out':
      return `${asked} not executed after ${took}`
    case 'unknown':
      return `${asked} ${hasCommitted ? 'committed, but the client received no response' : 'received no response'} in ${took}`
    case 'gone':
      return `${asked} ${hasCommitted ? 'committed, but the client disconnected' : 'ended when the client disconnected'} after ${took}`
    case 'answered':
      return `${asked} completed in ${took}`
    default:
      return `${asked} ${ending} in ${took}`
  }
}

const ordinals = ['first', 'second', 'third', 'fourth', 'fifth']

/** `first attempt, no conflict` */
export function remarksOf({
  attempts,
  lockedMs,
  waited,
}: Pick<RequestTrace, 'attempts' | 'lockedMs' | 'waited'>): string {
  const conflict = lockedMs === 0 ? 'no conflict' : `waited ${withUnit(lockedMs)} for locks`
  return `${ordinals[attempts - 1] ?? `${attempts}th`} attempt, ${waited ?? conflict}`
}
