/** Suggests the closest known name for a probable typing error. */
import { closest, distance } from 'fastest-levenshtein'

export function nearest(name: string, known: readonly string[]): string | undefined {
  if (known.length === 0) return undefined
  const lowerCase = known.map(one => one.toLowerCase())
  const best = known[lowerCase.indexOf(closest(name.toLowerCase(), lowerCase))] as string
  const edits = distance(name.toLowerCase(), best.toLowerCase())
  return edits <= Math.max(2, Math.floor(best.length / 3)) ? best : undefined
}

/** `did you mean "replicas"?`, or a list of the known names. */
export function suggestion(name: string, known: readonly string[]): string {
  const near = nearest(name, known)
  return near === undefined ? `known: ${known.join(', ')}` : `did you mean ${JSON.stringify(near)}?`
}
