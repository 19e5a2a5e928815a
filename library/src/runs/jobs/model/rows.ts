/** The rows that start runs: deduplication IDs and schedules (../SPEC.md). */
import { type Actor, actor, type Context } from '../../../data/model/actors/definition.ts'
import { rowKey } from '../../../data/model/actors/keys.ts'
import type { Failing } from './handover.ts'

export const dedupeType = 'synod.dedupe'
export const scheduleType = 'synod.schedule'

/** A successor, and the active run that it waits for (JB15). */
export interface WaitingRun {
  readonly key: string
  readonly after: string
  /** What the latest check has found in the active run. */
  readonly failing?: Failing | undefined
}

export interface DedupeState {
  /** The latest run with this ID. */
  run: { readonly type: string; readonly key: string } | null
  waiting?: WaitingRun | undefined
  checkIntervalMs: number
}

/** While a successor waits, the timer also makes up for a change that the leader has missed. */
const checkIntervalMs = {
  idle: { first: 60_000, max: 86_400_000 },
  waiting: { first: 5_000, max: 60_000 },
} as const

export const dedupeActor: Actor<{
  read(state: DedupeState): DedupeState
  set(state: DedupeState, runs: Pick<DedupeState, 'run' | 'waiting'>): void
  /** The successor keeps waiting. The next check is due within `delayMs`. */
  wait(
    state: DedupeState,
    found: Pick<WaitingRun, 'failing'> & { readonly delayMs: number | undefined },
  ): void
  remove(state: DedupeState): void
}> = {
  type: dedupeType,
  isInternal: true,
  definition: actor({
    type: dedupeType,
    alwaysStore: false,
    state: (): DedupeState => ({ run: null, checkIntervalMs: 0 }),
    timers: {
      // A timer cannot read the journal, so the transaction that fires it does the check.
      check(state, { timer }: Context): void {
        const { max } = checkIntervalMs[state.waiting ? 'waiting' : 'idle']
        state.checkIntervalMs = Math.min(2 * state.checkIntervalMs, max)
        timer('check', state.checkIntervalMs)
      },
    },
    on: {
      read: state => state,
      set(state, { run, waiting }: Pick<DedupeState, 'run' | 'waiting'>, { timer }: Context): void {
        Object.assign(state, {
          run,
          waiting,
          checkIntervalMs: checkIntervalMs[waiting ? 'waiting' : 'idle'].first,
        })
        timer('check', state.checkIntervalMs)
      },
      wait(
        state,
        { failing, delayMs }: Pick<WaitingRun, 'failing'> & { readonly delayMs: number | undefined },
        { timer }: Context,
      ): void {
        state.waiting &&= { ...state.waiting, failing }
        if (delayMs !== undefined && delayMs < state.checkIntervalMs) timer('check', delayMs)
      },
      remove: (_state, _, { deleteActor }: Context): void => deleteActor(),
    },
  }).definition,
}

export interface StoredSchedule {
  readonly cron: string
  readonly timeZone: string
  readonly overlap: 'skip' | 'wait' | 'allow'
  readonly args: object
}

/** [JB40] An unfinished run has kept dates from starting their runs. */
export interface Blockage {
  readonly runKey: string
  /** The first of those dates. */
  readonly sinceMs: number
  /** Their number, including one that is held. */
  dates: number
  /** The error of that run at the latest check. */
  error?: string
}

export interface ScheduleState {
  schedule: StoredSchedule | null
  /** The date whose run has yet to start. */
  dueAtMs: number | null
  lastKey: string | null
  /** The current backoff of that start. */
  retryMs: number
  /** Read it with `blockageOf`. */
  blockage?: Blockage
}

/** A stored record may belong to a run before the last one. */
export function blockageOf({ blockage, lastKey }: ScheduleState): Blockage | undefined {
  return blockage?.runKey === lastKey ? blockage : undefined
}

const maxErrorLength = 500
/** The backoff of the checks of a run that blocks its schedule. */
const retryMs = { first: 1_000, max: 60_000 } as const

export const scheduleActor: Actor<{
  read(state: ScheduleState): ScheduleState
  set(state: ScheduleState, schedule: StoredSchedule): void
  /** No date is due any more, and `lastKey` is the latest run. */
  conclude(state: ScheduleState, lastKey: string): void
  /** The latest run is unfinished. The due date is skipped or held, and the retry timer checks that run again. */
  block(state: ScheduleState, run: { readonly key: string; readonly error: string | undefined }): void
  remove(state: ScheduleState): boolean
}> = {
  type: scheduleType,
  isInternal: true,
  definition: actor({
    type: scheduleType,
    alwaysStore: false,
    state: (): ScheduleState => ({ schedule: null, dueAtMs: null, lastKey: null, retryMs: retryMs.first }),
    timers: {
      // Any call can fire this timer, so the date stays in the row until a transaction starts its run.
      date(state, { scheduledAtMs, timer }): void {
        state.dueAtMs = scheduledAtMs
        if (state.blockage !== undefined) state.blockage.dates += 1
        timer('retry', state.retryMs)
      },
      retry(state, { timer }): void {
        state.retryMs = Math.min(2 * state.retryMs, retryMs.max)
        timer('retry', state.retryMs)
      },
    },
    on: {
      read: state => state,
      set(state, schedule: StoredSchedule, { timer }: Context): void {
        state.schedule = schedule
        timer('date', { cron: schedule.cron, timeZone: schedule.timeZone })
      },
      conclude(state, lastKey: string, { cancelTimer }: Context): void {
        Object.assign(state, { dueAtMs: null, lastKey, retryMs: retryMs.first })
        delete state.blockage
        cancelTimer('retry')
      },
      block(state, { key, error }: { readonly key: string; readonly error: string | undefined }): void {
        const { sinceMs, dates } = blockageOf(state) ?? { sinceMs: state.dueAtMs as number, dates: 1 }
        state.blockage = { runKey: key, sinceMs, dates }
        if (error !== undefined) state.blockage.error = error.slice(0, maxErrorLength).toWellFormed()
        if (state.schedule?.overlap === 'skip') state.dueAtMs = null
      },
      remove(state, _, { deleteActor }: Context): boolean {
        deleteActor()
        return state.schedule !== null
      },
    },
  }).definition,
}

/** A schedule is in the partition of its tenant, so that `erase` finds it. Those without a tenant share a partition. */
export function scheduleKey(type: string, name: string): string {
  return rowKey(type, name.includes('/') ? name : `${scheduleType}/${name}`)
}

export function parseScheduleKey(key: string): { readonly type: string; readonly name: string } {
  const [tenant, type = '', name = ''] = key.split('/')
  return { type, name: tenant === scheduleType ? name : `${tenant}/${name}` }
}
