/** The indexes that every replica of an application maintains for the library's background work. */
import type { IndexDefinition } from '@synod/actors'
import { journalIndex } from './journal-index.ts'
import { recordIndex } from './record-index.ts'
import { runIndex } from './run-index.ts'
import { scheduleIndex } from './schedule-index.ts'
import { timerIndexes } from './timer-index.ts'

export const systemIndexes: readonly IndexDefinition[] = [
  ...timerIndexes,
  journalIndex,
  recordIndex,
  runIndex,
  scheduleIndex,
]
