/** [SC6] Keeps a result that omits unreadable actors from passing for a complete one. */
import { DefiniteError } from '@synod/cluster/client/errors.ts'
import type { Log } from '@synod/cluster/node/logging/log.ts'
import { counter, type Metric } from '@synod/cluster/node/metrics/metric.ts'
import type { Actor } from '../model/actors/definition.ts'
import type { Environment } from '../model/environment.ts'
import type { Unreadable } from '../model/reads.ts'
import { causedBy } from './readable.ts'

/** A query would have omitted actors that this process cannot read. No changes were applied. */
export class IncompleteResult extends DefiniteError {
  static override readonly code: string = 'SYNOD_INCOMPLETE_RESULT'
  override readonly name = 'IncompleteResult'
  /** The type of the actors. */
  readonly type: string
  /** Some of those actors, each with its reason. */
  readonly unreadable: readonly Unreadable[]

  constructor(type: string, unreadable: readonly Unreadable[], remedy: string) {
    super(`${describe(type, unreadable)}. ${remedy}`)
    this.type = type
    this.unreadable = unreadable
    causedBy(this, unreadable)
  }
}

function describe(type: string, [first, ...others]: readonly Unreadable[]): string {
  const more = others.length === 0 ? '' : ` and at least ${others.length} more`
  if (first?.key === '') return `a query of ${type} may omit actors: ${first.reason}`
  return `a query of ${type} cannot read the actor ${first?.key}${more}: ${first?.reason}`
}

const logIntervalMs = 60_000

export class Omissions {
  readonly #log: Log
  readonly #environment: Pick<Environment, 'nowMs'>
  /** By actor type. The names come from definitions, so their number is bounded. */
  readonly #types = new Map<string, { count: number; nextLogMs: number }>()

  constructor(log: Log, environment: Pick<Environment, 'nowMs'>) {
    this.#log = log
    this.#environment = environment
  }

  /** Logs and counts an incomplete result. Throws unless the caller accepts it. */
  check({ type }: Actor, unreadable: readonly Unreadable[], allowIncomplete: unknown): void {
    if (unreadable.length === 0) return
    this.record(type, unreadable)
    if (allowIncomplete !== true)
      throw new IncompleteResult(type, unreadable, 'To get the other actors, pass allowIncomplete: true')
  }

  record(type: string, unreadable: readonly Unreadable[]): void {
    const nowMs = this.#environment.nowMs()
    const seen = this.#types.get(type) ?? { count: 0, nextLogMs: nowMs }
    this.#types.set(type, seen)
    seen.count += 1
    if (nowMs < seen.nextLogMs) return
    seen.nextLogMs = nowMs + logIntervalMs
    this.#log('warn', `${describe(type, unreadable)}. The result is incomplete`, {
      code: IncompleteResult.code,
      type,
      results: seen.count,
    })
  }

  get metric(): Metric {
    return counter(
      'synod_app_incomplete_results_total',
      'Query results that omitted unreadable actors, or failed because of them',
      Array.from(this.#types, ([type, { count }]) => ({ labels: { type }, value: count })),
    )
  }
}
