/**
 * How long each group takes to answer, as its callers have measured: the retransmission timer of RFC 6298 (Jacobson
 * 1988). Asking again before an answer can have arrived adds work to a group that already has too much, and delays its
 * answers even more. Under five times its peak load, a cluster once spent most of its time on such repetitions.
 */

interface Times {
  /** The mean time of an answer and its deviation, in milliseconds. Undefined until the first answer. */
  readonly answers: { readonly meanMs: number; readonly deviationMs: number } | undefined
  /** The longest wait without an answer since the last answer; 0 if there was none. */
  readonly silentMs: number
}
/** By group. */
export type AnswerTimes = Map<string, Times>

export interface Patience {
  /**
   * The wait before the first repetition if answers are fast, or if nothing is known yet. It doubles with each
   * repetition.
   */
  readonly firstMs: number
  readonly mostMs: number
}

/**
 * No wait is longer than this because answers are slow. When all answers are slow, a single message may still be lost.
 */
const longestMs = 3_000

/**
 * `ms`: the time since the request was first sent; `sends`: how often it has been sent. If it was sent more than once,
 * nobody can tell which sending was answered (Karn's algorithm). Measured from the first one, each lost message would
 * lengthen the next wait, which would lengthen the one after it.
 */
export function noteAnswer(times: AnswerTimes, group: string, ms: number, sends: number): void {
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

/**
 * No answer arrived within `ms`. Assume that answers take longer than that, until a request that was sent only once is
 * answered.
 */
export function noteSilence(times: AnswerTimes, group: string, ms: number): void {
  const known = times.get(group)
  if (ms > (known?.silentMs ?? 0)) times.set(group, { answers: known?.answers, silentMs: ms })
}

/** Nearly all answers arrive within this time; 0 if nothing is known yet. */
export function usualMs(times: AnswerTimes, group: string): number {
  const answers = times.get(group)?.answers
  return answers === undefined ? 0 : Math.min(answers.meanMs + 4 * answers.deviationMs, longestMs)
}

/** How long to wait for an answer after sending a request for the `sends`-th time, counted from 1. */
export function patienceMs(times: AnswerTimes, group: string, sends: number, patience: Patience): number {
  const { silentMs = 0 } = times.get(group) ?? {}
  const expected = Math.max(usualMs(times, group), 2 * silentMs)
  return Math.max(plainMs(sends, patience), Math.min(expected, longestMs))
}

/** The same for a member that is not known to lead: if it does not, it refuses at once (EX17). */
export function plainMs(sends: number, { firstMs, mostMs }: Patience): number {
  return Math.min(firstMs * 2 ** Math.min(sends - 1, 10), mostMs)
}
