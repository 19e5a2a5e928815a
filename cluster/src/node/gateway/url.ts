/** Checks a URL before its route reads it. A search for two characters is enough for common URLs. */
import { HttpProblem } from './problem.ts'

/** Throws `HttpProblem` for parts that would be misread or ignored. Without `query`, any parameter passes. */
export function validateUrl(url: string, query: readonly string[] | undefined): void {
  const begin = url.indexOf('?')
  const read = query === undefined && begin >= 0 ? url.slice(0, begin) : url
  if (read.includes('%')) refuseBadEncoding(read)
  if (query !== undefined && begin >= 0) refuseUnknown(new URLSearchParams(url.slice(begin)), query)
}

/** Hono keeps text that it cannot decode, so the request would use a different key than the client meant. */
function refuseBadEncoding(url: string): void {
  try {
    decodeURIComponent(url)
  } catch {
    throw new HttpProblem(
      'bad percent-encoding in the URL: each % must start a UTF-8 octet; write a literal % as %25',
    )
  }
}

function refuseUnknown(given: URLSearchParams, known: readonly string[]): void {
  const unknown = [...given.keys()].find(name => !known.includes(name))
  if (unknown === undefined) return
  const hint = known.length === 0 ? 'this route has none' : `known: ${known.join(', ')}`
  throw new HttpProblem(`unknown query parameter ${JSON.stringify(unknown.slice(0, 40))}; ${hint}`)
}
