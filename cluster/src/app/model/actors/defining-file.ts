/** [AP90] The file that has called `callee`, without the position, and without the query that loaders append for a reload. */
export function definingFile(callee: (definition: never) => unknown): string | undefined {
  const trace: { stack?: unknown } = {}
  Error.captureStackTrace(trace, callee)
  return /\n\s*at (?:.*? \()?(.*?)(?:\?.*)?:\d+:\d+/.exec(String(trace.stack))?.[1]
}
