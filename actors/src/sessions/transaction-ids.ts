/**
 * IDs for transactions that arrive without one: a session for each start of the node, and a sequence number. After Lee et
 * al., "Implementing Linearizability at Large Scale and Low Latency" (RIFL).
 */
import type { Outbox, Start } from '@synod/runtime/protocol'
import type { TxId } from '../transactions/operations.ts'
import type { OwnSession } from './state.ts'

/**
 * The name is unique by its timestamp or, if clocks are wrong, by 53 random bits. So a node that lost its disk never matches
 * the records of an earlier incarnation.
 */
export function openSession(start: Start<unknown>, out: Pick<Outbox, 'random'>): OwnSession {
  const random = Math.floor(out.random() * 2 ** 53).toString(36)
  const base = `${start.node}.${start.now.wallMs.toString(36)}.${random}`
  return { base, id: `${base}.1`, nextSequence: 1, open: new Set() }
}

/** The next ID, and the lowest sequence number without a result (at most the new one). */
export function takeId(own: OwnSession): { readonly id: TxId; readonly firstIncomplete: number } {
  const sequence = own.nextSequence
  own.nextSequence += 1
  own.open.add(sequence)
  // A Set iterates in the order of insertion, so the first entry is the lowest.
  const [firstIncomplete = sequence] = own.open
  return { id: { session: own.id, sequence }, firstIncomplete }
}

/** The transaction has its final result, or can never run. Its record may be deleted. */
export function closeId(own: OwnSession, id: TxId): void {
  if (id.session === own.id) own.open.delete(id.sequence)
}

/** After an unknown outcome, whose record must remain for lookups. Only a new session's low-water mark can advance. */
export function rotateSession(own: OwnSession, id: TxId): OwnSession {
  if (id.session !== own.id) return own
  const count = Number(own.id.slice(own.base.length + 1)) + 1
  return { base: own.base, id: `${own.base}.${count}`, nextSequence: 1, open: new Set() }
}
