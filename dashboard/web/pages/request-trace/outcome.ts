import type { Story } from '../../../shared/request-trace/request-trace.ts'

export interface ShownOutcome {
  readonly word: 'committed' | 'rejected'
  readonly atMs: number
}

/** The moment that settled a transaction: an upright through all parts of its picture. */
export function outcomeOf({
  committedMs,
  phases,
}: Pick<Story, 'committedMs' | 'phases'>): ShownOutcome | undefined {
  if (committedMs !== undefined) return { word: 'committed', atMs: committedMs }
  const refused = phases.find(({ name, role }) => name === 'refused' && role === 'coordinates')
  return refused && { word: 'rejected', atMs: refused.fromMs }
}
