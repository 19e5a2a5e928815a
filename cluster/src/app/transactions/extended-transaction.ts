/** The public type of a transaction with queries. */
import type { Transaction } from '../model/transaction.ts'
import type { Database } from '../snapshots/reads.ts'

/**
 * `Transaction` of `synod/strict`. It has the reads of `app.query`, which see the transaction's own writes. If another
 * transaction changes their results before the commit, the body runs again. Queries need cluster version 6, and can return
 * 900 actors in total. Later releases may add members, so do not implement it.
 *
 * @example
 * if ((await tx.count(Booking, 'room', range({ prefix: [room], gte: from, lt: to }))) > 0) throw new Error('the room is taken')
 * await tx.get(Booking, id).create({ room, from })
 */
export interface ExtendedTransaction extends Transaction, Database {}
