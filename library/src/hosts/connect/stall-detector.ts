/** [CN13, CN33] Ends the wait for a frozen, partitioned or deposed member, long before its requests time out. */

import type { MemberResponse } from '../../data/groups/remote/client-protocol.ts'
import type { Environment } from '../../data/model/environment.ts'

export interface StallPorts {
  readonly environment: Pick<Environment, 'nowMs' | 'sleep'>
  /** Starts a handshake with every member. */
  probe(): void
  isIsolated(): boolean
  receivedBytes(): number | undefined
  /** Whether another member that is not isolated has responded since this time. */
  hasAlternative(sinceMs: number): boolean
}

const quietMs = 250
const probeMs = 500
const stalled: MemberResponse = { type: 'noAnswer', sent: true, trouble: 'the member stopped responding' }
export const deposed: MemberResponse = { type: 'noAnswer', sent: true, trouble: 'the leader changed' }

type Resolve = (response: MemberResponse) => void

/** For one connection. */
export class StallDetector {
  readonly #ports: StallPorts
  /** The requests that end when the member stalls. */
  readonly #waiting = new Set<Resolve>()
  /** All open requests, with their groups. */
  readonly #groups = new Map<Resolve, string | undefined>()
  #isWatching = false
  heardMs: number = Number.NEGATIVE_INFINITY
  /** From an unanswered probe until the next response. */
  isSilent = false

  constructor(ports: StallPorts) {
    this.#ports = ports
  }

  onResponse({ type }: MemberResponse): void {
    if (type === 'noAnswer') return
    this.heardMs = this.#ports.environment.nowMs()
    this.isSilent = false
  }

  /**
   * Resolves to the response, or to `noAnswer` if the member stalls or its group is abandoned first. A retry ignores stalls,
   * because on a slow network a large request makes every member look stalled.
   */
  race(
    pending: Promise<MemberResponse>,
    group: string | undefined,
    isRetry = false,
  ): Promise<MemberResponse> {
    return new Promise(resolve => {
      this.#groups.set(resolve, group)
      if (!isRetry) this.#waiting.add(resolve)
      void pending.then(response => {
        this.onResponse(response)
        this.#end(resolve, response)
      })
      if (!this.#isWatching && !isRetry) void this.#watch()
    })
  }

  /** [CN33] Ends the requests of a group that this member no longer leads, so that they are retried at the new leader. */
  abandon(group: string): void {
    for (const [resolve, own] of this.#groups) if (own === group) this.#end(resolve, deposed)
  }

  #end(resolve: Resolve, response: MemberResponse): void {
    this.#waiting.delete(resolve)
    this.#groups.delete(resolve)
    resolve(response)
  }

  async #watch(): Promise<void> {
    const { environment, probe, isIsolated, hasAlternative, receivedBytes } = this.#ports
    this.#isWatching = true
    while (this.#waiting.size > 0) {
      const { heardMs } = this
      await environment.sleep(quietMs)
      if (this.heardMs > heardMs || this.#waiting.size === 0) continue
      const probedMs = environment.nowMs()
      const bytes = receivedBytes()
      probe()
      await environment.sleep(probeMs)
      // Otherwise this process or its network may be the cause.
      if (!hasAlternative(probedMs)) continue
      this.isSilent = this.heardMs === heardMs && receivedBytes() === bytes
      if (!this.isSilent && !isIsolated()) continue
      for (const resolve of this.#waiting) this.#end(resolve, stalled)
    }
    this.#isWatching = false
  }
}
