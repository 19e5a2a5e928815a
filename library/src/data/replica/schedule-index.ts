/** [JB41] Orders the schedules of each type by their earliest date that has started no run. */
import type { IndexDefinition } from '@synod/actors'
import { blockageOf, parseScheduleKey, type ScheduleState, scheduleType } from '../../runs/jobs/model/rows.ts'
import { actorIn } from '../model/actors/keys.ts'
import { isRow, type Row, treeIn } from '../model/actors/row.ts'
import { rowIndex } from '../model/indexes/row-index.ts'
import type { ChangeStream } from './change-stream.ts'
import { earliestOf, leadingNumber, sortable } from './timer-index.ts'

/** `not_started`: no run is in the way. The date is in the future, or no process has been able to start its run. */
const delayCauses = ['failing_run', 'unfinished_run', 'not_started'] as const

export interface ScheduleDelay {
  readonly type: string
  readonly cause: (typeof delayCauses)[number]
  /** The number of schedules. */
  readonly count: number
  /** Their earliest date without a run, in Unix milliseconds. Infinite if there is none. */
  readonly sinceMs: number
}

/** Positions are `type/cause/`, the date, and the row. */
export const scheduleIndex: IndexDefinition = rowIndex({
  name: 'schedules',
  version: 1,
  isForBackgroundWork: true,
  entries(row, stored) {
    const name = row.includes(scheduleType) ? actorIn(row) : undefined
    if (name?.type !== scheduleType || !isRow(stored)) return undefined
    const { cause, sinceMs } = delayOf(stored)
    const counter = `${parseScheduleKey(name.key).type}/${cause}`
    return { positions: [`${counter}/${sortable(sinceMs)}${row}`], tally: [[counter, 1]] }
  },
})

function delayOf(row: Row): Pick<ScheduleDelay, 'cause' | 'sinceMs'> {
  const state = treeIn(row) as ScheduleState
  const blockage = blockageOf(state)
  if (blockage !== undefined)
    return {
      cause: blockage.error === undefined ? 'unfinished_run' : 'failing_run',
      sinceMs: blockage.sinceMs,
    }
  return {
    cause: 'not_started',
    sinceMs: state.dueAtMs ?? earliestOf('dates', row) ?? Number.POSITIVE_INFINITY,
  }
}

/** One entry for each cause and each type with a schedule in this replica. The cost does not depend on the number of schedules. */
export function scheduleDelays(changeStream: ChangeStream): ScheduleDelay[] {
  const index = changeStream.index(scheduleIndex.name)
  if (index === undefined) return []
  const types = new Set(Array.from(index.counters(), ([counter]) => counter.split('/')[0] as string))
  return [...types].flatMap(type =>
    delayCauses.map(cause => {
      const from = `${type}/${cause}/`
      const [first] = index.scan({ from, to: `${from}~` })
      const sinceMs = first === undefined ? Number.POSITIVE_INFINITY : leadingNumber(first.slice(from.length))
      return { type, cause, count: index.count(`${type}/${cause}`), sinceMs }
    }),
  )
}
