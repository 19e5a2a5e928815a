/** The indexes that every replica of an application maintains for the library's background work. */
import type { IndexDefinition } from '@synod/actors'
import { timerIndexes } from './actors/timer-index.ts'
import { recordIndex } from './idempotency/record-index.ts'
import { journalIndex } from './sagas/journal-index.ts'

export const systemIndexes: readonly IndexDefinition[] = [...timerIndexes, journalIndex, recordIndex]
