/** [OB7] Orders the pending messages of each sender type by their age. */
import type { IndexDefinition } from '@synod/actors'
import { actorIn } from '../model/actors/keys.ts'
import { isRow } from '../model/actors/row.ts'
import { rowIndex } from '../model/indexes/row-index.ts'
import { isMessageKey, requestRowIn } from '../timers/model/message-rows.ts'
import { isMessage } from '../timers/model/timers.ts'
import { sortable } from './timer-index.ts'

/** Positions are `type/`, the time at which the message was sent, and the row. */
export const messageIndex: IndexDefinition = rowIndex({
  name: 'messages',
  version: 1,
  isForBackgroundWork: true,
  position(row, stored) {
    const { sender, sentAtMs } = (isMessageKey(row) && requestRowIn(stored)) || {}
    if (sentAtMs !== undefined) return `${actorIn(sender ?? '')?.type}/${sortable(sentAtMs)}${row}`
    const oldest = stored.outbox !== undefined && isRow(stored) ? stored.outbox.find(isMessage) : undefined
    return oldest && `${actorIn(row)?.type}/${sortable(oldest.atMs)}${row}`
  },
})
