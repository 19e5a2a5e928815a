/** Sends a command to many runs, with one audited request for each. */
import type { ValueOf } from '../../../server/views/index.ts'

export type Run = ValueOf<'runs'>['runs'][number]
export type BulkCommand = 'restart' | 'cancel'

export interface BulkProgress {
  readonly accepted: number
  /** The runs that the command does not apply to. */
  readonly omitted: number
  readonly errors: readonly string[]
  readonly state: 'running' | 'finished' | 'stopped'
}

export interface Bulk {
  readonly signal: AbortSignal
  page(after: string | undefined): Promise<Pick<ValueOf<'runs'>, 'runs' | 'next'>>
  applies(run: Run): boolean
  send(run: Run): Promise<unknown>
  report(progress: BulkProgress): void
}

/** A browser opens six connections to a host, and the page needs some. */
const concurrency = 4
const maxErrors = 20

/** [SG46] A cancelled run restarts only if the operator has selected it. */
export function appliesTo(
  command: BulkCommand,
  { state, failure, isChild }: Run,
  isSelected: boolean,
): boolean {
  if (command === 'cancel') return state !== 'completed' && failure === undefined
  return state === 'compensated' && !isChild && (isSelected || failure?.cause !== 'cancelled')
}

/** Errors are reported in the progress. No request is repeated. */
export async function runBulk({ signal, page, applies, send, report }: Bulk): Promise<void> {
  const counts = { accepted: 0, omitted: 0 }
  const errors: string[] = []
  const publish = (state: BulkProgress['state']): void => report({ ...counts, errors: [...errors], state })
  const visit = (run: Run): Promise<unknown> =>
    send(run).then(
      () => counts.accepted++,
      (error: Error) => errors.push(`${run.type} ${run.key}: ${error.message}`),
    )
  let pending: Run[] = []
  let after: string | undefined
  try {
    do {
      if (signal.aborted || errors.length >= maxErrors) return publish('stopped')
      publish('running')
      if (pending.length > 0) await Promise.all(pending.splice(0, concurrency).map(visit))
      else {
        const { runs, next } = await page(after)
        pending = runs.filter(applies)
        counts.omitted += runs.length - pending.length
        after = next
      }
    } while (pending.length > 0 || after !== undefined)
    publish('finished')
  } catch (error) {
    errors.push((error as Error).message)
    publish('stopped')
  }
}
