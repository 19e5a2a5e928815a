/** The dashboard's address, so that errors can link to their trace (../../client/SPEC.md, CL15). */

/** A dashboard polls every two seconds. */
const forgetMs = 10_000

export class DashboardAddress {
  readonly #configured: string | undefined
  readonly #nowMs: () => number
  #reported: string | undefined
  #reportedAtMs = 0

  /** `configured`: by a launcher, which has its own. */
  constructor(configured: string | undefined, nowMs: () => number) {
    this.#configured = configured
    this.#nowMs = nowMs
  }

  /** A standalone dashboard reports its address when it reads the recording. */
  report(url: string): void {
    this.#reported = url
    this.#reportedAtMs = this.#nowMs()
  }

  /** Undefined if none runs. */
  get url(): string | undefined {
    return this.#configured ?? (this.#nowMs() - this.#reportedAtMs < forgetMs ? this.#reported : undefined)
  }
}
