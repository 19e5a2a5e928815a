/** Small recordings, written by hand: two puts that share one slot of a group with three members. */
import type { Handled, RecordingEntry, Subject } from '@synod/runtime/host'

type Some = Partial<Pick<Handled, 'cause' | 'from' | 'tookMs' | 'wrote'>> & { readonly subject?: Subject }

export class Tape {
  readonly entries: RecordingEntry[] = []
  /** How far the clock of each node is ahead. */
  readonly clocks: Readonly<Record<string, number>>
  #event = 0
  #position = 0

  constructor(clocks: Readonly<Record<string, number>> = {}) {
    this.clocks = clocks
  }

  #of(node: string, atMs: number) {
    return { node, process: `life of ${node}`, atMs: atMs + (this.clocks[node] ?? 0) }
  }

  handled(atMs: number, actor: string, type: string, more: Some = {}): Handled {
    const event: Handled = {
      kind: 'handled',
      ...this.#of(actor.slice(0, 2), atMs),
      event: ++this.#event,
      tookMs: 0.1,
      actor,
      type,
      from: '',
      cause: 0,
      wrote: false,
      threw: false,
      subject: {},
      ...more,
    }
    this.entries.push(event)
    return event
  }

  /** A message from an event to an actor of another node, which handles it at once. */
  message(by: Handled, sentMs: number, atMs: number, to: string, type: string, more: Some = {}): Handled {
    const position = --this.#position
    const { subject = {} } = more
    const node = to.slice(0, 2)
    const way = { event: by.event, position, to, type, from: by.actor, subject }
    this.entries.push({ kind: 'sent', ...this.#of(by.node, sentMs), ...way })
    this.entries.push({ kind: 'received', ...this.#of(node, atMs), peer: by.node, first: position, count: 1 })
    return this.handled(atMs, to, type, { ...more, from: by.actor, cause: position })
  }

  committed(node: string, atMs: number, tookMs: number): void {
    this.entries.push({
      kind: 'committed',
      ...this.#of(node, atMs),
      tookMs,
      turn: atMs,
      rows: 1,
      writers: [{ actor: `${node}/acceptor/kv.0`, rows: 1 }],
    })
  }

  concerns(event: Handled, transaction: NonNullable<Subject['transaction']>, slot: number): void {
    const { node, process, atMs, actor } = event
    const subject = { transaction, slot }
    this.entries.push({
      kind: 'concerns',
      node,
      process,
      atMs,
      event: event.event,
      actor,
      step: 'committed',
      subject,
    })
  }

  replied(event: Handled, atMs: number, subject: Subject): void {
    const { actor } = event
    this.entries.push({ kind: 'replied', ...this.#of(event.node, atMs), event: event.event, actor, subject })
  }
}

/** `puts` requests arrive at n1, one each 0.01 ms, and n1 leads kv.0. Their answers leave after 10 ms. */
export function putsInOneSlot(puts: number, clocks: Readonly<Record<string, number>> = {}): Tape {
  const tape = new Tape(clocks)
  const sessions = Array.from({ length: puts }, (_, index) => {
    const transaction = { session: 'n1.s', sequence: index + 1 }
    const call = { asker: 'n1', number: index + 1 }
    const asked = tape.handled(1_000 + index / 100, 'n1/session/main', 'transact', { subject: { call } })
    const from = asked.actor
    const more = { from, cause: asked.event, subject: { transaction } }
    const submit = tape.handled(1_001 + index / 100, 'n1/learner/kv.0', 'submit', more)
    const proposal = { from: submit.actor, cause: submit.event }
    return { transaction, call, propose: tape.handled(1_001.5, 'n1/proposer/kv.0', 'propose', proposal) }
  })
  const subject = { slot: 7, term: '1.n1' }
  const cause = sessions[0]?.propose.event ?? 0
  const flush = tape.handled(1_002, 'n1/proposer/kv.0', 'flush', { cause, from: 'n1/proposer/kv.0' })
  const more = { from: flush.actor, subject, wrote: true }
  tape.handled(1_002.1, 'n1/acceptor/kv.0', 'accept', { ...more, cause: flush.event })
  tape.committed('n1', 1_002.5, 3)
  const accept = tape.message(flush, 1_002.4, 1_003, 'n2/acceptor/kv.0', 'accept', more)
  tape.committed('n2', 1_003.2, 4)
  const accepted = tape.message(accept, 1_007.3, 1_008, 'n1/proposer/kv.0', 'accepted', { subject })
  const chosen = { from: accepted.actor, cause: accepted.event, subject }
  const learned = tape.handled(1_008.1, 'n1/acceptor/kv.0', 'chosen', chosen)
  const applied = tape.handled(1_008.2, 'n1/learner/kv.0', 'log.decided', {
    from: learned.actor,
    cause: learned.event,
  })
  for (const { transaction, call } of sessions) {
    tape.concerns(applied, transaction, 7)
    const answer = { from: applied.actor, cause: applied.event, subject: { transaction } }
    tape.replied(tape.handled(1_009.9, 'n1/session/main', 'submitted', answer), 1_009.9, { call })
  }
  return tape
}
