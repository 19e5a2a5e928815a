import type { RequestTrace } from '../../../shared/request-trace/request-trace.ts'

export interface ShownOutcome {
  readonly word: 'committed' | 'rejected'
  readonly atMs: number
}

/** When the transaction was decided. The diagram marks it with a cursor. */
export function outcomeOf({
  committedMs,
  phases,
}: Pick<RequestTrace, 'committedMs' | 'phases'>): ShownOutcome | undefined {
  if (committedMs !== undefined) return { word: 'committed', atMs: committedMs }
  const refused = phases.find(({ name, role }) => name === 'refused' && role === 'coordinates')
  return refused && { word: 'rejected', atMs: refused.fromMs }
}
