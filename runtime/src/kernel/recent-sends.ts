/** Suppresses the retransmission of a large message whose previous copy may still be in transit (mesh/SPEC.md, MS51). */
import { type Address, type NodeId, nodeOf } from '../address.ts'
import { exceedsEncodedSize } from '../encoded-size.ts'
import type { KernelPorts } from './ports.ts'

/** A smaller message is not worth remembering. */
const minBytes = 4_096
/** Covers repeated requests that are handled before the link has seen the first response. */
const minIntervalMs = 50
const maxEntries = 4_096

export type RecentSendsPorts = Pick<KernelPorts, 'node' | 'clock' | 'linkTimeoutMs'>

export class RecentSends {
  readonly #ports: RecentSendsPorts
  /** In the order of sending. */
  readonly #sentMs = new Map<string, number>()

  constructor(ports: RecentSendsPorts) {
    this.#ports = ports
  }

  /** Records the message unless it is a duplicate. */
  isDuplicate(from: Address, to: Address, message: unknown, key: string | number): boolean {
    const peer: NodeId = nodeOf(to)
    if (peer === this.#ports.node || !exceedsEncodedSize(minBytes, message)) return false
    const id = `${from} ${to} ${key}`
    const nowMs = this.#ports.clock().monotonicMs
    const sentMs = this.#sentMs.get(id)
    if (sentMs !== undefined) {
      if (nowMs - sentMs < minIntervalMs + (this.#ports.linkTimeoutMs?.(peer) ?? 0)) return true
      this.#sentMs.delete(id)
    }
    this.#sentMs.set(id, nowMs)
    if (this.#sentMs.size > maxEntries) this.#sentMs.delete(this.#sentMs.keys().next().value ?? id)
    return false
  }
}
