/** [CN13] Finds a frozen or partitioned member while requests wait for it, long before they time out. */
import type { Outside } from '../environment.ts'
import type { MemberResponse } from './protocol.ts'

export interface StallPorts {
  readonly outside: Pick<Outside, 'nowMs' | 'sleep'>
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

/** For one connection. */
export class StallDetector {
  readonly #ports: StallPorts
  readonly #waiting = new Set<(response: MemberResponse) => void>()
  #isWatching = false
  heardMs: number = Number.NEGATIVE_INFINITY
  /** From an unanswered probe until the next response. */
  isSilent = false

  constructor(ports: StallPorts) {
    this.#ports = ports
  }

  onResponse({ type }: MemberResponse): void {
    if (type === 'noAnswer') return
    this.heardMs = this.#ports.outside.nowMs()
    this.isSilent = false
  }

  /** Resolves to the response, or to `noAnswer` if the member stalls first. */
  race(pending: Promise<MemberResponse>): Promise<MemberResponse> {
    return new Promise(resolve => {
      this.#waiting.add(resolve)
      void pending.then(response => {
        this.#waiting.delete(resolve)
        this.onResponse(response)
        resolve(response)
      })
      if (!this.#isWatching) void this.#watch()
    })
  }

  async #watch(): Promise<void> {
    const { outside, probe, isIsolated, hasAlternative, receivedBytes } = this.#ports
    this.#isWatching = true
    while (this.#waiting.size > 0) {
      const { heardMs } = this
      await outside.sleep(quietMs)
      if (this.heardMs > heardMs || this.#waiting.size === 0) continue
      const probedMs = outside.nowMs()
      const bytes = receivedBytes()
      probe()
      await outside.sleep(probeMs)
      // Otherwise this process or its network may be the cause.
      if (!hasAlternative(probedMs)) continue
      this.isSilent = this.heardMs === heardMs && receivedBytes() === bytes
      if (!this.isSilent && !isIsolated()) continue
      for (const resolve of this.#waiting) resolve(stalled)
      this.#waiting.clear()
    }
    this.#isWatching = false
  }
}
