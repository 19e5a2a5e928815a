/** Discards the rest of an unwanted body. */

/** The limits for one request: beyond them the client is cut off. */
const maxBytes = 64 * 1024 * 1024
const timeoutMs = 10_000

/** Reads to the end, and keeps nothing. */
export async function discard(body: ReadableStreamDefaultReader<Uint8Array>): Promise<void> {
  // A pending read then returns, as if the body had ended.
  const cancel = () => void body.cancel().catch(() => undefined)
  const timer = setTimeout(cancel, timeoutMs)
  try {
    for (let bytes = 0; bytes <= maxBytes; ) {
      const { done, value } = await body.read()
      if (done) return
      bytes += value.length
    }
    cancel()
  } catch {
    // The client is gone.
  } finally {
    clearTimeout(timer)
  }
}
