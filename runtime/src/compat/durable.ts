/** The rows of a durable actor: `field/<name>` for each field of its state, `timer/<name>` for each armed timer. */
import { assert, mostRowBytes, type Now, type Outbox, type Rows } from '../actor.ts'
import { decode, encode } from '../codec.ts'
import { encoded } from './copy.ts'

const fields = { from: 'field/', to: 'field0' }
const timers = { from: 'timer/', to: 'timer0' }

/** The part of an actor's state that its rows hold. */
export interface Saved {
  /** The encoded bytes of each field. Empty for an actor that is not durable. */
  readonly saved: Map<string, Uint8Array>
  /** The fields that every state begins with. If one of them was removed, the next start must not bring it back. */
  readonly first: ReadonlySet<string>
}

/** The row of such a field holds this value, which stands for "removed". */
const removed = encode(undefined)

/** Changes `first` into the saved state and returns it. */
export function restored<State extends object>(first: State, saved: Saved['saved']): State {
  for (const [field, bytes] of saved) {
    if (Buffer.compare(bytes, removed) === 0) Reflect.deleteProperty(first, field)
    else Reflect.set(first, field, decode(bytes))
  }
  return first
}

export function* durableFields(rows: Rows): Iterable<readonly [field: string, bytes: Uint8Array]> {
  for (const [key, bytes] of rows.entries(fields)) {
    assert(bytes instanceof Uint8Array, `row ${key} must hold an encoded field`)
    yield [key.slice(fields.from.length), bytes]
  }
}

/**
 * Saves the fields whose encoded bytes differ from the saved ones, so a change deep inside a field is found as well.
 * The row holds bytes, because the live value keeps changing before the turn is committed. If this throws, nothing
 * has changed.
 */
export function saveChanges(state: object, { saved, first }: Saved, out: Outbox): void {
  const changed: [field: string, bytes: Uint8Array][] = []
  for (const [field, value] of Object.entries(state)) {
    const before = saved.get(field)
    const bytes = encoded(value, 'state.', field, before)
    if (bytes === before || (before !== undefined && Buffer.compare(before, bytes) === 0)) continue
    assert(
      bytes.length <= mostRowBytes,
      `the field ${field} has ${bytes.length} bytes; at most ${mostRowBytes} are allowed`,
    )
    changed.push([field, bytes])
  }
  for (const [field, bytes] of changed) {
    saved.set(field, bytes)
    out.save(fields.from + field, bytes)
  }
  for (const [field, bytes] of saved) {
    if (field in state || Buffer.compare(bytes, removed) === 0) continue
    if (first.has(field)) {
      saved.set(field, removed)
      out.save(fields.from + field, removed)
    } else {
      saved.delete(field)
      out.erase(fields.from + field)
    }
  }
}

/**
 * The time when a timer is due by the wall clock, and the delay it was set with. Earlier versions saved only the
 * time.
 */
type SavedTimer = number | readonly [dueWallMs: number, delayMs: number]

/** Timers that outlive the process. */
export const DurableTimers = {
  start(rows: Rows, now: Now, out: Outbox): void {
    for (const [key, row] of rows.entries(timers)) {
      const saved = row as SavedTimer
      const [dueWallMs, delayMs] = typeof saved === 'number' ? [saved, Number.POSITIVE_INFINITY] : saved
      // If the wall clock was ahead when the timer was set, and was corrected since, the timer must not wait longer.
      out.setTimer(key.slice(timers.from.length), Math.min(dueWallMs - now.wallMs, delayMs))
    }
  },
  set(name: string, delayMs: number, now: Now, out: Outbox): void {
    out.save(timers.from + name, [now.wallMs + delayMs, delayMs])
  },
  clear(name: string, out: Outbox): void {
    out.erase(timers.from + name)
  },
}
