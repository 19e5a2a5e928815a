/** The indexes that every replica of an application maintains for the library's background work. */
import type { IndexDefinition } from '@synod/actors'
import { messageIndex } from './message-index.ts'
import { runIndex } from './run-entries.ts'
import { scheduleIndex } from './schedule-index.ts'
import { timerIndexes } from './timer-index.ts'

export const systemIndexes: readonly IndexDefinition[] = [
  ...timerIndexes,
  runIndex,
  scheduleIndex,
  messageIndex,
]
