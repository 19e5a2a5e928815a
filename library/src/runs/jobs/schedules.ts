/** Starts runs on a cron schedule (JB8, JB9). A schedule is a row with an ordinary cron timer. */

import * as is from '@synod/cluster/config/option-rules.ts'
import { checkOptions, invalidOption } from '@synod/cluster/config/unknown-options.ts'
import { usageError, withoutUndefined } from '@synod/runtime/protocol'
import { checkType } from '../../data/model/actors/definition.ts'
import { checkKey, keyspace, rowKey } from '../../data/model/actors/keys.ts'
import type { Registry } from '../../data/model/actors/registry.ts'
import { isRow, treeIn } from '../../data/model/actors/row.ts'
import type { Caller } from '../../data/model/environment.ts'
import type { Transaction } from '../../data/model/transaction.ts'
import { seekRows, type TargetPorts } from '../../data/queries/stored-rows.ts'
import type { Store } from '../../data/store/store.ts'
import { scheduleOf } from '../../data/timers/model/cron.ts'
import type { Saga, Steps } from '../journal/definition.ts'
import { isTerminal } from '../journal/journal.ts'
import { latestError } from '../journal/phase.ts'
import type { ControlPorts, RunCall } from '../worker/control.ts'
import { checkedStart } from '../worker/start-request.ts'
import { storedRequest } from './model/arguments.ts'
import { typeOf, type WithArgs } from './model/definition.ts'
import {
  blockageOf,
  parseScheduleKey,
  type ScheduleState,
  scheduleActor,
  scheduleKey,
  scheduleType,
} from './model/rows.ts'

/** The options of `schedules.set`, besides `args`. */
export interface ScheduleOptions {
  /** Five fields, or six with leading seconds: `0 6 * * MON-FRI`. */
  readonly cron: string
  /** An IANA time zone, such as `Europe/Berlin`. Default: `UTC`. */
  readonly timeZone?: string | undefined
  /** If the previous run is unfinished: `skip` (default) drops the new one, `wait` starts it afterwards, and `allow` starts it anyway. */
  readonly overlap?: 'skip' | 'wait' | 'allow' | undefined
  /**
   * Distinguishes several schedules of one type: 1 to 63 letters, digits, `.`, `_` or `-`. With a tenant before it, as in
   * `acme/daily`, `erase` removes the schedule and its runs. Default: `schedule`.
   */
  readonly name?: string | undefined
}

/** Why a schedule starts no runs. */
export interface ScheduleBlockage {
  /** The unfinished run. `sagas.status` has its details. */
  readonly runKey: string
  /** The error for which that run is being retried or is parked, up to 500 characters. It can be a minute old. */
  readonly error?: string
  /** The first date that started no run, in Unix milliseconds. */
  readonly since: number
  /** How many dates have been dropped since then. */
  readonly skippedDates: number
  /** With `overlap: 'wait'`: the date whose run starts next. */
  readonly heldDate?: number
}

/** An entry of `schedules.list`. */
export interface ScheduleStatus extends ScheduleOptions {
  /** The type that it starts. */
  readonly type: string
  /** Its next date, in Unix milliseconds. */
  readonly nextAt: number | undefined
  /** The key of its latest run. */
  readonly lastKey: string | undefined
  /** Present while an unfinished run makes the schedule skip or hold its dates. */
  readonly blocked?: ScheduleBlockage
}

/** The options of `schedules.list`. */
export interface ScheduleListOptions {
  /** From 1 to 1,000. A page has fewer schedules if their arguments are large. Default: 100. */
  readonly limit?: number | undefined
  /** Continues after a page, given its `next`. */
  readonly after?: string | null | undefined
}

/** The result of `schedules.list`. */
export interface ScheduleList {
  /** Ordered by tenant, type and name. */
  readonly schedules: readonly ScheduleStatus[]
  /** The cursor to pass as `after`. Undefined on the last page. */
  readonly next: string | undefined
}

/** Schedules are stored in the cluster, and outlast deployments. */
export interface ScheduleControl {
  /** Creates or replaces a schedule. Every process may call it at startup. */
  set<Of extends Steps>(type: Saga<Of>, options: ScheduleOptions & WithArgs<Of>): Promise<void>
  /** Resolves to whether the schedule existed. Its runs continue. */
  remove(type: { readonly type: string }, name?: string): Promise<boolean>
  /** Resolves to a page of schedules. */
  list(options?: ScheduleListOptions): Promise<ScheduleList>
  /** Resolves to undefined if there is no such schedule. */
  status(type: { readonly type: string }, name?: string): Promise<ScheduleStatus | undefined>
}

export const scheduleMethods = ['set', 'remove', 'list', 'status'] as const

export interface SchedulePorts extends Pick<ControlPorts, 'journals'> {
  readonly listPorts: TargetPorts
  readonly store: Store
  readonly registry: Registry
  transact<Result>(body: (tx: Transaction) => Promise<Result>): (caller: Caller) => Promise<Result>
}

const defaultName = 'schedule'
const maxPageSize = 1_000

export function scheduleControl(ports: SchedulePorts, run: RunCall): ScheduleControl {
  return {
    async set(given, options) {
      const where = `the schedule of ${typeOf('schedules.set', given)}`
      const runType = ports.registry.require(given)
      checkOptions(where, options ?? null, {
        cron: true,
        timeZone: true,
        overlap: is.oneOf('skip', 'wait', 'allow'),
        name: true,
        args: true,
      })
      const { cron, timeZone = 'UTC', overlap = 'skip', name = defaultName } = options
      const key = checkedKey(runType.type, name)
      scheduleOf(`of ${where}`, { cron, timeZone })
      const args = checkedStart(runType, name, options.args as object | undefined).args as object
      await run(
        `${runType.type} schedule`,
        name,
        ports.transact(tx => tx.get(scheduleActor, key).set({ cron, timeZone, overlap, args })),
      )
    },
    async remove(given, name = defaultName) {
      const type = typeOf('schedules.remove', given)
      const key = checkedKey(type, name)
      return run(
        `${type} unschedule`,
        name,
        ports.transact(tx => tx.get(scheduleActor, key).remove()),
      )
    },
    async status(given, name = defaultName) {
      const type = typeOf('schedules.status', given)
      const key = checkedKey(type, name)
      return run(`${type} schedule status`, name, async caller => {
        const [found] = await ports.store.readRows([{ keyspace, key: rowKey(scheduleType, key) }], caller)
        return statusOf(key, found?.value)
      })
    },
    list: (options = {}) => run('schedules list', '', caller => listSchedules(ports, options, caller)),
  }
}

function checkedKey(type: string, name: string): string {
  checkType(type)
  if (
    typeof name !== 'string' ||
    !/^([^/]+\/)?[\w.-]{1,63}$/.test(name) ||
    name.startsWith(`${scheduleType}/`)
  )
    throw invalidOption(
      'the name of a schedule',
      name,
      "use 1 to 63 letters, digits, '.', '_' or '-', optionally after a tenant and a slash",
    )
  checkKey(type, runKeyOf(name, 0), 'the name of a schedule, together with a date,')
  return scheduleKey(type, name)
}

function runKeyOf(name: string, dateMs: number): string {
  return `${name}-${new Date(dateMs).toISOString()}`
}

async function listSchedules(
  { listPorts }: SchedulePorts,
  options: ScheduleListOptions,
  caller: Caller,
): Promise<ScheduleList> {
  checkOptions('schedules.list', options, { limit: is.limit(maxPageSize), after: is.cursor })
  const [limit, after] = [options.limit ?? 100, options.after ?? undefined]
  const { entries, more } = await seekRows(listPorts, { type: scheduleType, after, limit }, caller)
  return {
    schedules: entries.flatMap(({ key, value }) => statusOf(key, value) ?? []),
    next: more ? entries.at(-1)?.key : undefined,
  }
}

function statusOf(key: string, row: unknown): ScheduleStatus | undefined {
  if (!isRow(row)) return undefined
  const state = treeIn(row) as ScheduleState
  const { schedule, lastKey } = state
  if (!schedule) return undefined
  const { args: _, ...options } = schedule
  const [next] = Object.values(row.dates ?? {})
  const blocked = blockedStatus(state)
  return {
    ...parseScheduleKey(key),
    ...options,
    nextAt: next?.atMs,
    lastKey: lastKey ?? undefined,
    ...(blocked && { blocked }),
  }
}

function blockedStatus(state: ScheduleState): ScheduleBlockage | undefined {
  const blockage = blockageOf(state)
  if (blockage === undefined) return undefined
  const { runKey, error, sinceMs, dates } = blockage
  const heldDate = state.dueAtMs ?? undefined
  const skippedDates = heldDate === undefined ? dates : dates - 1
  return withoutUndefined({ runKey, error, since: sinceMs, skippedDates, heldDate }) as ScheduleBlockage
}

/** Fires the timers of a schedule, and starts its due run. Resolves to a warning if it has skipped that run. */
export async function startDueRun(
  { registry, journals }: Pick<SchedulePorts, 'registry' | 'journals'>,
  tx: Transaction,
  key: string,
): Promise<string | undefined> {
  const { type, name } = parseScheduleKey(key)
  const runType = registry.runTypes.get(type)
  if (runType === undefined)
    throw usageError(
      `${type} has a schedule, but this process does not define it: add it to \`runs\`, or call schedules.remove`,
    )
  const row = tx.get(scheduleActor, key)
  const state = await row.read()
  const { schedule, dueAtMs, lastKey } = state
  if (schedule === null || (dueAtMs === null && blockageOf(state) === undefined)) return undefined
  if (schedule.overlap !== 'allow' && lastKey !== null) {
    const previous = await tx.get(journals.actor(type), lastKey).read()
    if (previous !== undefined && !isTerminal(previous)) {
      const error = latestError(previous)
      await row.block({ key: lastKey, error })
      if (schedule.overlap === 'wait' || dueAtMs === null) return undefined
      const cause = error === undefined ? '' : `: ${error}`
      return `${type} ${runKeyOf(name, dueAtMs)} was skipped, because ${lastKey} has not finished${cause}`
    }
  }
  if (dueAtMs === null) {
    await row.conclude(lastKey as string)
    return undefined
  }
  const runKey = runKeyOf(name, dueAtMs)
  await tx.run(runType, runKey, schedule.args as never, storedRequest)
  await row.conclude(runKey)
  return undefined
}
