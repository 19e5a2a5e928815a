/** [SG70] The one word for the state of a run, which the command line and the dashboard show. */

export interface ReportedRun {
  readonly state: string
  /** Missing in the responses of 0.5.0 and earlier. */
  readonly phase?: string | undefined
  readonly failure?: { readonly cause: string } | undefined
}

/** The field `state` is too coarse to show: a job that keeps failing, or has no worker, is `running` there. */
export function displayedState({ state, phase, failure }: ReportedRun): string {
  if (phase !== undefined) return phase
  if (state !== 'compensated') return state
  return failure?.cause === 'cancelled' ? 'cancelled' : 'failed'
}

/** Filters and counts use the field `state`, because only that is indexed. */
export function matchesState(filter: string | undefined, { state }: ReportedRun): boolean {
  if (filter === 'unfinished') return state !== 'completed' && state !== 'compensated'
  return (filter === 'failed' ? 'compensated' : (filter ?? state)) === state
}
