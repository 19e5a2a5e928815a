/** Warnings about the environment variables of a bucket. They concern the process, which may be a command without a logger. */

const maxWarnings = 20
const reported = new Set<string>()

export function warnOnce(message: string): void {
  if (reported.has(message) || reported.size >= maxWarnings) return
  reported.add(message)
  process.emitWarning(message)
}
