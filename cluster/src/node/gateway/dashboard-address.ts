/**
 * Where the dashboard of this cluster is, so that errors can name the page of their trace (../../client/SPEC.md, CL15).
 */

/** A dashboard asks every two seconds. */
const forgetMs = 10_000

export class DashboardAddress {
  readonly #configured: string | undefined
  readonly #nowMs: () => number
  #told: string | undefined
  #toldMs = 0

  /** `configured`: by a launcher, which has its own. */
  constructor(configured: string | undefined, nowMs: () => number) {
    this.#configured = configured
    this.#nowMs = nowMs
  }

  /** A dashboard that was started by itself says where it is when it reads the recording. */
  tell(url: string): void {
    this.#told = url
    this.#toldMs = this.#nowMs()
  }

  /** Undefined if none runs. */
  get url(): string | undefined {
    return this.#configured ?? (this.#nowMs() - this.#toldMs < forgetMs ? this.#told : undefined)
  }
}
