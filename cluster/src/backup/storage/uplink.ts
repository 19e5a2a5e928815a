/**
 * [BU132] Estimates how long an upload may take. Its progress cannot be observed, because socket buffers and proxies
 * accept megabytes at once. So the estimate follows the outcomes of earlier requests.
 */

const maxBytesPerMs = 100
const minBytesPerMs = 2
/** Even the slowest link sends this much within the basic timeout. */
export const smallRequestBytes = 16_000

export class Uplink {
  #bytesPerMs = maxBytesPerMs

  allowanceMs(bytes: number): number {
    return bytes / this.#bytesPerMs
  }

  onTimeout(bytes: number): void {
    // A small request fails because of an outage, and long timeouts would delay the recovery from it.
    this.#bytesPerMs =
      bytes <= smallRequestBytes ? maxBytesPerMs : Math.max(minBytesPerMs, this.#bytesPerMs / 8)
  }

  onSuccess(bytes: number, elapsedMs: number): void {
    // The margin covers uploads that share the link.
    const bytesPerMs = bytes / Math.max(1, elapsedMs) / 4
    if (bytes > smallRequestBytes)
      this.#bytesPerMs = Math.min(maxBytesPerMs, Math.max(this.#bytesPerMs, bytesPerMs))
  }
}
