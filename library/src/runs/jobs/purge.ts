/** Finds the runs of a queue, and deletes them in batches (JB32). */

import * as is from '@synod/cluster/config/option-rules.ts'
import { checkOptions, invalidOption } from '@synod/cluster/config/unknown-options.ts'
import { purgePhases } from '@synod/cluster/node/admin/saga-messages.ts'
import type { Group } from '../../data/groups/groups.ts'
import type { RunResponses, RunSummary } from '../../data/groups/remote/run-queries.ts'
import { checkType } from '../../data/model/actors/definition.ts'
import type { RunFilter } from '../../data/replica/run-index.ts'
import { isTerminal, type Journal, outstanding } from '../journal/journal.ts'
import type { StoredJournal } from '../journal/journal-format.ts'
import { type RunPhase, runPhase } from '../journal/phase.ts'
import { type DeletionPorts, type DeletionRequest, deleteRuns, maxDeletedRuns } from '../worker/deletion.ts'
import { type RunListPorts, typeRule } from '../worker/run-list.ts'

const backlogPhases = ['queued', 'delayed', 'retrying'] as const

/** A phase of a run that `queues.purge` can select. */
export type PurgePhase = Extract<RunPhase, (typeof purgePhases)[number]>

/** The options of `queues.purge`. */
export interface PurgeOptions {
  /** Default: the backlog, which is `queued`, `delayed` and `retrying`. */
  readonly phases?: readonly PurgePhase[] | undefined
  /** A definition, or the name of its type. It makes the search faster if other types have many runs. Default: all types. */
  readonly type?: string | { readonly type: string } | undefined
}

/** The result of `queues.purge`. */
export interface PurgeResult {
  /** How many runs it has deleted. */
  readonly deleted: number
  /** How many runs in these phases it has left, because `sagas.delete` would reject them. */
  readonly skipped: number
}

export interface PurgeRequest {
  readonly queue: string
  readonly phases: readonly PurgePhase[]
  readonly type: string | undefined
}

/** Throws a `TypeError` if the options are invalid. */
export function purgeRequest(queue: string, options: PurgeOptions): PurgeRequest {
  const expected = `a list of ${purgePhases.join(', ')}`
  checkOptions('purge', options, { phases: is.arrayOf(is.oneOf(...purgePhases), expected), type: typeRule })
  const { phases = backlogPhases } = options
  if (phases.length === 0) throw invalidOption('purge: phases', phases, `use ${expected}`)
  const type = typeof options.type === 'object' ? options.type.type : options.type
  if (type !== undefined) checkType(type)
  return { queue, phases, type }
}

/**
 * The index of a queue has only the steps that wait for a slot, so this reads the list of runs, which has all. It goes from the
 * newest run to the oldest, so that it ends although producers keep adding runs.
 */
export async function purge(
  ports: DeletionPorts & RunListPorts,
  { queue, phases, type }: PurgeRequest,
  call: DeletionRequest<RunSummary>['call'],
): Promise<PurgeResult> {
  const result = { deleted: 0, skipped: 0 }
  const selects = ({ startedAt }: RunSummary, journal: StoredJournal): boolean =>
    // A newer run may have the key by now.
    journal.startedAtMs === startedAt &&
    isInQueue(queue, journal) &&
    phases.includes(runPhase(journal) as PurgePhase)
  const purgeList = async (group: Group, point: number, filter: RunFilter): Promise<void> => {
    for (let before: string | undefined = '~'; before !== undefined; ) {
      const query = { type: 'runs', point, filter: { ...filter, before }, limit: maxDeletedRuns } as const
      const page: RunResponses['runs'] = await call(caller => ports.remote.ask(group, query, caller))
      for (const outcome of await deleteRuns(ports, {
        names: page.items.map(({ run }) => run),
        selects,
        call,
      }))
        result[outcome === 'deleted' ? 'deleted' : 'skipped'] += 1
      before = page.more ? page.items.at(-1)?.position : undefined
    }
  }
  const hasAny = (...wanted: PurgePhase[]): boolean => wanted.some(phase => phases.includes(phase))
  const filters: RunFilter[] = []
  if (hasAny('completed')) filters.push({ state: 'completed' })
  if (hasAny('failed', 'cancelled')) filters.push({ state: 'compensated' })
  if (hasAny(...backlogPhases, 'parked')) filters.push({ isOpen: true })
  const purges = Array.from(await call(ports.points), async ([group, point]) => {
    for (const filter of filters) await purgeList(group, point, { ...filter, ...(type && { type }) })
  })
  await allOrFirstError(purges)
  return result
}

/** A finished workflow has no record of the queues of its steps. */
function isInQueue(queue: string, journal: Journal): boolean {
  const steps = isTerminal(journal)
    ? journal.steps
    : [...outstanding(journal), ...(journal.workflow?.open ?? [])]
  return steps.some(step => step.queue?.name === queue)
}

/** Unlike `Promise.all`, it leaves no work running after the caller has received an error. */
export async function allOrFirstError<Value>(promises: readonly Promise<Value>[]): Promise<Value[]> {
  await Promise.allSettled(promises)
  return Promise.all(promises)
}
