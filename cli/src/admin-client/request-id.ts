/** The names by which people know a request: on the command line, one of them is enough. */

/** A `traceparent` and a transaction's id from `/tx` contain what recordings hold. Other names stay as they are. */
export function recordedName(text: string): string {
  const [, traceId] = /^[\da-f]{2}-([\da-f]{32})-[\da-f]{16}-[\da-f]{2}$/i.exec(text) ?? []
  return (traceId ?? transactionIn(text) ?? text).replace(/^[\dA-F]{32}$/i, id => id.toLowerCase())
}

/** The id that `/tx` answers is base64 of `[session, sequence, keyspace, key]`. */
function transactionIn(text: string): string | undefined {
  if (!/^W[\w-]{10,}$/.test(text)) return undefined
  try {
    const parts: unknown = JSON.parse(Buffer.from(text, 'base64url').toString())
    if (!Array.isArray(parts) || typeof parts[0] !== 'string' || typeof parts[1] !== 'number')
      return undefined
    return `${parts[0]}:${parts[1]}`
  } catch (error) {
    // A key may begin with the same letter.
    if (error instanceof SyntaxError) return undefined
    throw error
  }
}
