/** [FN8] Reports the slow and failed calls of a client, from which the dashboard derives its incidents. */

import { inEmptyContext } from '@synod/cluster/client/async-context.ts'
import type { OpenRequest } from '@synod/cluster/node/gateway/request-recorder.ts'
import { type ClientImpact, ImpactSum } from '@synod/cluster/node/metrics/client-impact.ts'
import { isRun, originOf } from '@synod/cluster/recording/origin.ts'
import { callReportLimits, hello } from '../../data/groups/remote/client-protocol.ts'
import type { Environment } from '../../data/model/environment.ts'
import type { MemberPool } from './member-pool.ts'

/** An incident shows no shorter wait. */
const minWaitMs = 1_000
const reportDelayMs = 250
const reportTimeoutMs = 1_000

type Pool = Pick<MemberPool, 'forGroup' | 'isClosed'>

/** A report waits until a member is reachable. It is sent once, because a member that has not responded may have counted it. */
export class ImpactReporter {
  readonly #pool: Pool
  readonly #environment: Pick<Environment, 'schedule'>
  readonly #sum = new ImpactSum()
  #isScheduled = false

  constructor(pool: Pool, environment: Pick<Environment, 'schedule'>) {
    this.#pool = pool
    this.#environment = environment
  }

  onCallEnded({ role, label, outcome, beganMs, endedMs }: OpenRequest): void {
    const unavailable = Number(outcome === 'unavailable')
    const unknown = Number(outcome === 'outcome-unknown')
    const tookMs = role === 'openEnded' ? 0 : Math.min(endedMs - beganMs, callReportLimits.tookMs)
    if (unavailable + unknown === 0 && tookMs < minWaitMs) return
    // The transactions of a step have no role, but are background work too.
    if (role === 'background' || isRun(originOf(label))) return
    this.add({ longestMs: Math.round(tookMs), unavailable, unknown })
  }

  add(impact: ClientImpact): void {
    this.#sum.add(impact)
    this.#schedule()
  }

  /** Sends the pending report now, if a member is reachable. */
  async flush(): Promise<void> {
    const member = this.#pool.forGroup(undefined)
    const impact = member && this.#sum.take()
    if (impact !== undefined) await member?.link.request({ ...hello, impact }, reportTimeoutMs)
  }

  #schedule(): void {
    if (this.#isScheduled || this.#pool.isClosed) return
    this.#isScheduled = true
    inEmptyContext(() =>
      this.#environment.schedule(reportDelayMs, () => {
        this.#isScheduled = false
        if (this.#pool.forGroup(undefined) === undefined) this.#schedule()
        else void this.flush()
      }),
    )
  }
}
