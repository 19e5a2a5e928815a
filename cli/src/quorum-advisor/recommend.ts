/** Chooses one of the measured combinations, and says why in words that need no explanation. */
import type { Answers, Condition, Measured, Tried } from './measure.ts'

export interface Recommendation {
  readonly name: string
  readonly keyspace: string
  readonly why: string
  /** The gain of allowing old values, and its price. Missing if there is none. */
  readonly instead?: string
}

/** A few requests may be late because of something else on the machine. */
const nearlyAll = 0.99

/** `reads`: the share of reads. */
export function recommend(tried: readonly Tried[], reads: number): Recommendation {
  const best = (kind: Tried['kind']) =>
    tried
      .filter(one => one.kind === kind)
      .sort((one, other) => rank(other) - rank(one) || meanMs(one, reads) - meanMs(other, reads))[0]
  const [strict, weak] = [best('strict'), best('weak')]
  if (strict === undefined) throw new Error('no strict quorum was measured')
  const instead = weak && alternative(strict, weak, reads)
  const { name, keyspace } = strict
  return {
    name,
    keyspace,
    why: `${name}: no stale reads, and ${lossOf(strict)}`,
    ...(instead && { instead }),
  }
}

export function shareOf({ asked, answered }: Answers): number {
  return asked === 0 ? 1 : answered / asked
}

/** The smallest share of requests that were answered, whatever was broken. */
function rank({ results }: Tried): number {
  const shares = Object.values(results).flatMap(({ reads, writes }) => [shareOf(reads), shareOf(writes)])
  const min = Math.min(...shares)
  return min >= nearlyAll ? 1 : min
}

function meanMs({ results }: Tried, reads: number): number {
  const of = (one: Measured) => reads * one.reads.p50Ms + (1 - reads) * one.writes.p50Ms
  const all = Object.values(results).map(of)
  return all.reduce((sum, ms) => sum + ms, 0) / all.length
}

function lossOf({ results: { dead } }: Tried): string {
  const late = (['reads', 'writes'] as const).filter(kind => shareOf(dead[kind]) < nearlyAll)
  if (late.length === 0) return 'one failed node does not affect availability'
  const shares = late.map(kind => `${percent(shareOf(dead[kind]))} of the ${kind}`)
  return `with one failed node ${shares.join(' and ')} complete`
}

function alternative(strict: Tried, weak: Tried, reads: number): string | undefined {
  const [ours, theirs] = [meanMs(strict, reads), meanMs(weak, reads)]
  if (theirs >= ours || rank(weak) < rank(strict)) return undefined
  const all = (Object.keys(weak.results) as Condition[]).map(condition => weak.results[condition])
  const missed = all.reduce((sum, one) => sum + one.missed, 0)
  const read = all.reduce((sum, one) => sum + one.reads.answered, 0)
  const price =
    missed === 0
      ? 'no reads were stale in this run, but stale reads are possible'
      : `${percent(missed / read)} of the reads were stale, by at most ${Math.ceil(Math.max(...all.map(one => one.missedMs)))} ms`
  return `If stale reads are acceptable: ${weak.name} takes ${theirs.toFixed(1)} ms instead of ${ours.toFixed(1)}; ${price}.`
}

export function percent(share: number): string {
  const value = 100 * share
  // 99.96 % is not all.
  if (value > 99 && value < 100) return `${(Math.floor(10 * value) / 10).toFixed(1)} %`
  return `${value === 0 || value >= 1 ? Math.round(value) : value.toPrecision(1)} %`
}
