/**
 * [CC9] Predicate locks (Eswaran, Gray, Lorie, Traiger, 1976) on one value of a secondary index. They serve the validated
 * takes of 0.4.0 to 0.7.0, whose logs and prepared transactions hold them.
 * Later writers lock ranges (../concurrency/ranges.ts).
 */
import { entriesIn, type IndexLabels, scopeOf } from '../concurrency/ranges.ts'

/** The rows of one type that have one value in an index. */
export interface Predicate {
  /** The second `/`-separated segment of their keys. */
  readonly type: string
  /** A hash of the index definition. */
  readonly index: number
  /** A positive hash of the value. */
  readonly value: number
}

/** Pairs of `Predicate.index` and `Predicate.value`, flattened. The value is 0 if the index omits the row. */
export type Labels = readonly number[]

/** Undefined if the writer did not evaluate this index, so that the row may have any value. */
export function labelIn(labels: Labels | undefined, index: number): number | undefined {
  if (labels === undefined) return undefined
  for (let at = 0; at < labels.length; at += 2) if (labels[at] === index) return labels[at + 1]
  return undefined
}

/** The name under which a predicate is locked like the prefix of a scan. No keyspace starts with `?`. */
export function predicateRange(keyspace: string, { type, index, value }: Predicate): string {
  return `?${keyspace}/${type}/${index}/${value}`
}

export function isPredicateRange(range: string): boolean {
  return range.startsWith('?')
}

/** Whether a write with these labels may make the item satisfy the predicate. */
export function mayMatch(range: string, item: string, labels?: Labels, indexLabels?: IndexLabels): boolean {
  const [keyspace, type, index, value] = range.slice(1).split('/')
  if (scopeOf(item) !== `${keyspace}/${type}`) return false
  const entries = entriesIn(indexLabels, Number(index))
  if (entries !== undefined) return entries.length > 0
  const label = labelIn(labels, Number(index))
  return label === undefined || label === Number(value)
}
