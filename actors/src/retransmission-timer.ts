/**
 * A retransmission timer for each group (RFC 6298, Jacobson 1988). A premature retry adds work to an overloaded group, and
 * delays its responses further.
 */

interface Estimate {
  /** The smoothed response time. Undefined until the first response. */
  readonly answers: { readonly meanMs: number; readonly deviationMs: number } | undefined
  /** The longest timeout since the last response, or 0. */
  readonly silentMs: number
}
/** By group. */
export type ResponseTimes = Map<string, Estimate>

export interface Backoff {
  /** The minimum delay of the first retry. It doubles with each retry, up to `maxMs`. */
  readonly firstMs: number
  readonly maxMs: number
}

/** Even when all responses are slow, a lost message must be retransmitted soon. */
const maxEstimateMs = 3_000

/**
 * `ms`: since the first send. Retransmitted requests are ignored (Karn's algorithm): their response matches no particular
 * send, so each lost message would lengthen the next timeout.
 */
export function recordResponse(times: ResponseTimes, group: string, ms: number, sends: number): void {
  if (sends !== 1) return
  const known = times.get(group)?.answers
  if (known === undefined) {
    times.set(group, { answers: { meanMs: ms, deviationMs: ms / 2 }, silentMs: 0 })
    return
  }
  const meanMs = known.meanMs + (ms - known.meanMs) / 8
  const deviationMs = known.deviationMs + (Math.abs(ms - known.meanMs) - known.deviationMs) / 4
  times.set(group, { answers: { meanMs, deviationMs }, silentMs: 0 })
}

/** Responses are assumed to take longer than `ms` until the next valid sample. */
export function recordTimeout(times: ResponseTimes, group: string, ms: number): void {
  const known = times.get(group)
  if (ms > (known?.silentMs ?? 0)) times.set(group, { answers: known?.answers, silentMs: ms })
}

/** Nearly all responses arrive within this time; 0 without samples. */
export function expectedResponseMs(times: ResponseTimes, group: string): number {
  const answers = times.get(group)?.answers
  return answers === undefined ? 0 : Math.min(answers.meanMs + 4 * answers.deviationMs, maxEstimateMs)
}

/** The timeout after a request's `sends`-th send, counted from 1. */
export function retransmissionMs(
  times: ResponseTimes,
  group: string,
  sends: number,
  backoff: Backoff,
): number {
  const { silentMs = 0 } = times.get(group) ?? {}
  const expected = Math.max(expectedResponseMs(times, group), 2 * silentMs)
  return Math.max(retryBackoffMs(sends, backoff), Math.min(expected, maxEstimateMs))
}

/** [EX17] The timeout for a member that is not known to lead, because a follower rejects at once. */
export function retryBackoffMs(sends: number, { firstMs, maxMs }: Backoff): number {
  return Math.min(firstMs * 2 ** Math.min(sends - 1, 10), maxMs)
}
