const distinguishableDots = 2_000
/** As people notice it. */
export const slowMs = 100

interface Timed {
  readonly atMs: number
  readonly tookMs: number
  readonly hasFailed?: boolean
}

/** Limits the quick, slow and failed requests separately, so that many of one kind do not hide the others. */
export function thinned<Request extends Timed>(
  requests: readonly Request[],
): { readonly requests: readonly Request[]; readonly oneIn: number } {
  const failed = requests.filter(({ hasFailed }) => hasFailed)
  const quick = requests.filter(({ tookMs, hasFailed }) => !hasFailed && tookMs < slowMs)
  const slow = requests.filter(({ tookMs, hasFailed }) => !hasFailed && tookMs >= slowMs)
  const oneIn = Math.max(1, Math.ceil(quick.length / distinguishableDots))
  const longest = slow.sort((one, other) => other.tookMs - one.tookMs).slice(0, distinguishableDots)
  const failures = failed.filter((_, place) => place % Math.ceil(failed.length / distinguishableDots) === 0)
  return { requests: [...quick.filter((_, place) => place % oneIn === 0), ...longest, ...failures], oneIn }
}
