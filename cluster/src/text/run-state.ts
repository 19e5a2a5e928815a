/** [SG70] The one word for the state of a run, which the command line and the dashboard show. */

export interface ReportedRun {
  readonly state: string
  readonly phase?: string | undefined
}

/** The field `state` is too coarse to show: a job that keeps failing, or has no worker, is `running` there. */
export function displayedState({ state, phase }: ReportedRun): string {
  return phase ?? state
}

/** Filters and counts use the field `state`, because only that is indexed. */
export function matchesState(filter: string | undefined, { state }: ReportedRun): boolean {
  if (filter === 'unfinished') return state !== 'completed' && state !== 'compensated'
  return (filter === 'failed' ? 'compensated' : (filter ?? state)) === state
}
