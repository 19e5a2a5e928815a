/** Injects message faults on arrival, so only the receiver needs a rule. Without rules, it costs one comparison per frame. */
import type { NodeId } from '../address.ts'
import type { FaultPlane } from '../faults/plane.ts'
import { type Envelope, messageType } from '../kernel/ports.ts'

export interface FaultFilterPorts {
  readonly node: NodeId
  readonly faults: FaultPlane | undefined
  monotonicMs(): number
  receive(peer: NodeId, envelopes: readonly Envelope[]): void
  dropped(envelope: Envelope): void
}

export class FaultFilter {
  readonly #ports: FaultFilterPorts
  readonly #delayed = new Set<NodeJS.Timeout>()

  constructor(ports: FaultFilterPorts) {
    this.#ports = ports
  }

  deliver(peer: NodeId, envelopes: readonly Envelope[]): void {
    if (this.#ports.faults?.active !== true) this.#ports.receive(peer, envelopes)
    else this.#deliverFaulty(this.#ports.faults, peer, envelopes)
  }

  /** Discards the delayed envelopes. */
  clear(): void {
    for (const timer of this.#delayed) clearTimeout(timer)
    this.#delayed.clear()
  }

  #deliverFaulty(faults: FaultPlane, peer: NodeId, envelopes: readonly Envelope[]): void {
    const nowMs = this.#ports.monotonicMs()
    const undelayed: Envelope[] = []
    for (const envelope of envelopes) {
      const decision = faults.decide(peer, this.#ports.node, messageType(envelope), nowMs)
      if (decision.drop) this.#ports.dropped(envelope)
      for (const delayMs of decision.delaysMs) {
        if (delayMs > 0) this.#delay(peer, envelope, delayMs)
        else undelayed.push(envelope)
      }
    }
    if (undelayed.length > 0) this.#ports.receive(peer, undelayed)
  }

  #delay(peer: NodeId, envelope: Envelope, delayMs: number): void {
    const timer = setTimeout(() => {
      this.#delayed.delete(timer)
      this.#ports.receive(peer, [envelope])
    }, delayMs)
    this.#delayed.add(timer)
  }
}
