/** The bookings of one system, as its responses report them. */
import type { Outcome } from './balances.ts'

export interface Booking {
  readonly room: number
  /** The first minute. */
  readonly start: number
}

/** The length of every booking. Two bookings of a room therefore overlap if their starts are closer than this. */
export const bookingMinutes = 60

export class ExpectedBookings {
  readonly #byRoom = new Map<number, Record<'booked' | 'taken' | 'unknown', number[]>>()

  record({ room, start }: Booking, outcome: Outcome, response: string): void {
    if (outcome === 'rejected') return
    const starts = this.#byRoom.get(room) ?? { booked: [], taken: [], unknown: [] }
    this.#byRoom.set(room, starts)
    starts[outcome === 'unknown' ? outcome : response === 'booked' ? response : 'taken'].push(start)
  }

  /** Throws if two bookings overlap, or if a free room was reported as taken. */
  check(): void {
    for (const [room, { booked, taken, unknown }] of this.#byRoom) {
      booked.sort((left, right) => left - right)
      const double = booked.find((start, at) => overlap(start, booked[at + 1] ?? Infinity))
      if (double !== undefined) throw new Error(`room ${room} was booked twice at ${double}`)
      const stored = [...booked, ...unknown]
      const free = taken.find(start => !stored.some(other => overlap(start, other)))
      if (free !== undefined) throw new Error(`room ${room} was reported as taken at ${free}, but is free`)
    }
  }
}

function overlap(start: number, other: number): boolean {
  return Math.abs(start - other) < bookingMinutes
}
