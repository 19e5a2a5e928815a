/** How long requests took, by their kind and their end. */
import type { Answer } from '@synod/runtime/host'
import { type Durations, durationsOf, Histogram } from './histogram.ts'
import type { Metric } from './metric.ts'

/**
 * `refused`: for a reason in the request or the data. `unavailable`: not carried out, and may be tried again.
 * `unknown`: may have been carried out. `gone`: the client left before the answer.
 */
export type RequestOutcome = 'ok' | 'refused' | 'unavailable' | 'unknown' | 'gone'

/**
 * `background`: no client waits for it. `openEnded`: it waits for a run, so its duration says nothing about the cluster.
 * `attempt`: its client retries it, and reports the outcome of the whole call.
 */
export type RequestRole = 'background' | 'openEnded' | 'attempt'

/** Each kind has its own time series, and a workflow can compute the names of its steps. */
const maxKinds = 1_000

export class Latencies {
  /** Kind → outcome → durations. */
  readonly #kinds = new Map<string, Map<RequestOutcome, Histogram>>()
  /** By kind. An ordinary request has none. */
  readonly roles = new Map<string, RequestRole>()

  // The last one, because most requests are like the one before.
  #kind = ''
  #outcome: RequestOutcome = 'ok'
  #histogram = new Histogram()

  /** Kinds beyond the limit are recorded as `other`. */
  record(kind: string, outcome: RequestOutcome, ms: number, role?: RequestRole): void {
    if (kind !== this.#kind || outcome !== this.#outcome) this.#turnTo(kind, outcome)
    if (role !== undefined && this.#kinds.has(kind)) this.roles.set(kind, role)
    this.#histogram.record(ms)
  }

  #turnTo(kind: string, outcome: RequestOutcome): void {
    const label = this.#kinds.size < maxKinds || this.#kinds.has(kind) ? kind : 'other'
    const outcomes = this.#kinds.get(label) ?? new Map<RequestOutcome, Histogram>()
    const histogram = outcomes.get(outcome) ?? new Histogram()
    this.#kinds.set(label, outcomes.set(outcome, histogram))
    this.#kind = kind
    this.#outcome = outcome
    this.#histogram = histogram
  }

  /** Since the last call, the kinds that had requests, with the number of each outcome. */
  *lately(): Iterable<
    readonly [kind: string, counts: Partial<Record<RequestOutcome, number>>, took: Durations]
  > {
    for (const [kind, outcomes] of this.#kinds) {
      const parts = [...outcomes].map(([outcome, histogram]) => [outcome, histogram.lately()] as const)
      const took = durationsOf(parts.map(([, part]) => part))
      if (took.count === 0) continue
      const counts = parts.map(([outcome, part]) => [outcome, durationsOf([part]).count] as const)
      yield [kind, Object.fromEntries(counts.filter(([, count]) => count > 0)), took]
    }
  }

  metric(
    name: `${string}_duration_seconds`,
    help: string,
    labels: (kind: string) => Record<string, string>,
  ): Metric {
    const samples = [...this.#kinds].flatMap(([kind, outcomes]) =>
      [...outcomes].flatMap(([outcome, histogram]) => histogram.samples({ ...labels(kind), outcome })),
    )
    return { name, help, type: 'histogram', samples }
  }
}

export function outcomeOfStatus(status: number): RequestOutcome {
  if (status < 400) return 'ok'
  // 410: the answer is no longer kept.
  if (status < 500) return status === 410 ? 'unknown' : 'refused'
  return status === 503 || status === 507 ? 'unavailable' : 'unknown'
}

const outcomes: Readonly<Record<string, RequestOutcome>> = {
  refused: 'refused',
  conflictingRequest: 'refused',
  expired: 'unknown',
  unavailable: 'unavailable',
  overloaded: 'unavailable',
  unknown: 'unknown',
}

/** The outcome of a request to the session actor. */
export function outcomeOfAnswer(answer: Answer): RequestOutcome {
  if (answer.outcome !== 'answered') return answer.outcome === 'refused' ? 'unavailable' : 'unknown'
  const result = answer.result as { readonly status?: string; readonly outcome?: { readonly status: string } }
  const status = result.outcome?.status ?? result.status
  if (status === 'committed' || status === 'ok' || status === undefined) return 'ok'
  return outcomes[status] ?? 'unknown'
}
