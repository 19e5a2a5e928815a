/** [SG44] Lists the runs of all groups. */

import * as is from '@synod/cluster/config/option-rules.ts'
import { optionCheck } from '@synod/cluster/config/unknown-options.ts'
import type { Points } from '../../data/groups/groups.ts'
import type { RemoteClient } from '../../data/groups/remote/client.ts'
import { maxRunItems, type RunSummary } from '../../data/groups/remote/run-queries.ts'
import { checkType } from '../../data/model/actors/definition.ts'
import type { Caller } from '../../data/model/environment.ts'
import type { RunCount, RunFilter } from '../../data/replica/run-index.ts'
import { unixMsOf } from '../journal/evaluation.ts'
import type { SagaState } from '../journal/journal.ts'
import type { QueueStore } from '../queues/queue-store.ts'

/** A range of the time at which a run ended, or started if it has not ended. */
export interface TimeRange {
  /** Included. */
  readonly since?: Date | number | undefined
  /** Excluded. */
  readonly until?: Date | number | undefined
}

/** The options of `sagas.list`. */
export interface RunListOptions extends TimeRange {
  /** A definition, or the name of its type. Default: all types. */
  readonly type?: string | { readonly type: string } | undefined
  /** `failed` is another name for `compensated`. Default: all states. */
  readonly state?: SagaState | 'failed' | undefined
  /** From 1 to 1,000. A page has fewer runs if they are large. Default: 100. */
  readonly limit?: number | undefined
  /** Continues after a page, given its `next`. */
  readonly after?: string | null | undefined
}

/** The result of `sagas.list`. */
export interface RunList {
  /** The newest first. */
  readonly runs: readonly RunSummary[]
  /** The cursor to pass as `after`. Undefined on the last page. */
  readonly next: string | undefined
}

export interface RunListPorts {
  readonly remote: RemoteClient
  /** The log positions that include all acknowledged changes. */
  points(caller: Caller): Promise<Points>
}

/** Of the option `type`, which selects runs. */
export const typeRule = is.rule(
  'a job, a saga or a workflow, or the name of its type',
  value => typeof (Object(value).type ?? value) === 'string',
)

const checkListOptions = optionCheck<RunListOptions>('sagas.list', {
  type: typeRule,
  state: is.oneOf('running', 'waiting', 'compensating', 'parked', 'completed', 'compensated', 'failed'),
  since: is.date,
  until: is.date,
  limit: is.limit(maxRunItems),
  after: is.cursorOf(is.text('`next` of a page', /^[0-9a-z]{11}./s)),
})

export async function listRuns(
  { remote, points, queues }: RunListPorts & { readonly queues: Pick<QueueStore, 'missingWorkers'> },
  options: RunListOptions,
  caller: Caller,
  isOpen = false,
): Promise<RunList> {
  const filter = { ...filterOf(options), isOpen }
  const { limit = 100 } = options
  const pages = await Promise.all(
    Array.from(await points(caller), ([group, point]) =>
      remote.ask(group, { type: 'runs', point, filter, limit }, caller),
    ),
  )
  // Below the end of a partial page, its group may have further runs.
  const end = pages
    .flatMap(({ items, more }) => (more ? (items.at(-1)?.position ?? []) : []))
    .sort()
    .at(-1)
  const all = pages.flatMap(({ items }) => items).filter(({ position }) => position >= (end ?? ''))
  const page = all.sort((a, b) => (a.position < b.position ? 1 : -1)).slice(0, limit)
  const missing = queues.missingWorkers(caller)
  return {
    runs: await Promise.all(page.map(({ run, awaited = [] }) => missing.explainSummary(run, awaited))),
    next: end !== undefined || all.length > limit ? page.at(-1)?.position : undefined,
  }
}

/** By type and state. @internal */
export async function countRuns({ remote, points }: RunListPorts, caller: Caller): Promise<RunCount[]> {
  const pages = await Promise.all(
    Array.from(await points(caller), ([group, point]) =>
      remote.ask(group, { type: 'runs', point, filter: {}, limit: 0, withCounts: true }, caller),
    ),
  )
  const totals = new Map<string, RunCount>()
  for (const { counts = [] } of pages) {
    for (const { type, state, count } of counts) {
      const id = `${type}/${state}`
      totals.set(id, { type, state, count: count + (totals.get(id)?.count ?? 0) })
    }
  }
  return [...totals.values()]
}

function filterOf(options: RunListOptions): RunFilter {
  checkListOptions(options)
  const { state, since, until, after } = options
  const type = typeof options.type === 'object' ? options.type.type : options.type
  if (type !== undefined) checkType(type)
  return {
    ...(type !== undefined && { type }),
    ...(state !== undefined && { state: state === 'failed' ? 'compensated' : state }),
    ...(since !== undefined && { sinceMs: unixMsOf('since', since) }),
    ...(until !== undefined && { untilMs: unixMsOf('until', until) }),
    ...(after && { before: after }),
  }
}
