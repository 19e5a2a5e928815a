/**
 * Periodically admits waiting work beyond its share of the heap, while the measured heap has space. The size estimates are
 * pessimistic, and running work may be slow, or wait for queued work.
 */
import { inEmptyContext } from '@synod/cluster/client/async-context.ts'
import { oldLimitBytes, oldUsedBytes } from '@synod/cluster/node/capacity/heap-limit.ts'
import type { Environment } from '../model/environment.ts'

const intervalMs = 100
/** Fractions of the heap limit. */
const shares = { usedBelow: 0.4, perInterval: 1 / 32 } as const

export class Overcommit {
  readonly #environment: Pick<Environment, 'schedule'>
  readonly #admit: (bytes: number) => boolean
  readonly #limitBytes = oldLimitBytes()
  #isScheduled = false

  /** `admit` starts work of about this size, which may be 0, and returns whether more waits for memory. */
  constructor(environment: Pick<Environment, 'schedule'>, admit: (bytes: number) => boolean) {
    this.#environment = environment
    this.#admit = admit
  }

  /** Call it when work begins to wait. */
  request(): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    inEmptyContext(() => this.#environment.schedule(intervalMs, this.#tick))
  }

  readonly #tick = (): void => {
    this.#isScheduled = false
    const hasSpace = oldUsedBytes() < shares.usedBelow * this.#limitBytes
    if (this.#admit(hasSpace ? shares.perInterval * this.#limitBytes : 0)) this.request()
  }
}
