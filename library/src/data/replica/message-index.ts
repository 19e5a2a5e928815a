/** [OB7] Orders the senders of each type by their oldest pending message. */
import type { IndexDefinition } from '@synod/actors'
import { actorIn } from '../model/actors/keys.ts'
import { isRow } from '../model/actors/row.ts'
import { rowIndex } from '../model/indexes/row-index.ts'
import { isMessage } from '../timers/model/timers.ts'
import { sortable } from './timer-index.ts'

/** Positions are `type/`, the time at which the message was sent, and the row. */
export const messageIndex: IndexDefinition = rowIndex({
  name: 'messages',
  version: 1,
  isForBackgroundWork: true,
  position(row, stored) {
    const oldest = stored.outbox !== undefined && isRow(stored) ? stored.outbox.find(isMessage) : undefined
    return oldest && `${actorIn(row)?.type}/${sortable(oldest.atMs)}${row}`
  },
})
