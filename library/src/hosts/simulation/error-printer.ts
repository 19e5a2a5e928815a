/** [AP141] Prints the background errors of one call of `simulate`. */
import type { BackgroundError } from './background-errors.ts'

const maxPrintedErrors = 20

export function describeError(seed: number, { summary, details }: BackgroundError): string {
  return `simulate, seed ${seed}: ${summary}\n${details}`
}

export class ErrorPrinter {
  readonly #printed = new Set<string>()

  /** A bug recurs in every retry and seed, so only its first occurrence is printed. */
  print(seed: number, error: BackgroundError): void {
    const printed = this.#printed
    // The outer frames depend on what has triggered the code.
    const identity = [error.type, ...error.details.split(/\n\s+at /, 2)].join('\n')
    if (printed.has(identity) || printed.size === maxPrintedErrors) return
    printed.add(identity)
    const lines = [describeError(seed, error)]
    if (printed.size === maxPrintedErrors) lines.push('Further errors of this simulation are not printed.')
    process.stderr.write(`${lines.join('\n')}\n`)
  }
}
