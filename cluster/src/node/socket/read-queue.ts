/**
 * The reading requests of one client. The size of an answer is known only once it is there. So the
 * node runs as many reads at a time as would fit if they were like the earlier ones, and the others wait. An answer
 * that still finds no room is dropped and requested again. This is safe: a read changes nothing, and a transaction
 * with a known id does not run again.
 */
import type { SessionRequest } from '@synod/actors'
import { type ByteBudget, smallBytes } from '../backpressure/byte-budget.ts'
import type { OpenRequest } from '../gateway/request-recorder.ts'

export interface Read {
  readonly number: number
  readonly request: SessionRequest
  readonly open: OpenRequest
  /** Its deadline, on the clock of `performance.now()`. */
  readonly due: number
  /** Whether its answer was there once. */
  wasAnswered: boolean
  /** Whether it waited for room or for other reads. */
  hasWaited: boolean
  /** The room reserved for its answer. */
  reservedBytes: number
}

/** The room for a client's unread answers and for those to come. */
export const windowBytes = 8 * 1024 * 1024
/** `first`: the estimate before any answer. `min`: the smallest estimate, for an answer without values. */
const guessBytes = { first: 64 * 1024, min: 64 } as const
/** How many keys may be requested before the next response, or before this time has passed. */
const slowStart = { keys: 64, waitMs: 20 } as const

export interface ReadPorts {
  /** For an application, whose clients batch the reads of actors of any size. */
  readonly hasSlowStart?: boolean
  readonly room: ByteBudget
  ask(read: Read, deadlineMs: number): void
  /** Called when the deadline passed before there was room. */
  overdue(read: Read): void
  /** How many bytes wait in the socket. */
  buffered(): number
}

export class ReadQueue {
  readonly #ports: ReadPorts
  readonly #later = new Set<Read>()
  #expected: number = guessBytes.first
  /** The room that this client uses, including reservations for answers to come. */
  #held = 0
  #keysSinceResponse = 0
  #timer: NodeJS.Timeout | undefined
  #asking = false
  #isRefused = false
  #stopped = false

  constructor(ports: ReadPorts) {
    this.#ports = ports
  }

  add(number: number, request: SessionRequest, open: OpenRequest): void {
    const due = performance.now() + request.deadlineMs
    const read: Read = { number, request, open, due, wasAnswered: false, hasWaited: false, reservedBytes: 0 }
    if (this.#later.size === 0 && this.#keepRoom(read)) this.#ports.ask(read, request.deadlineMs)
    else this.#wait(read)
  }

  /**
   * The answer is there and has `bytes` bytes. Returns false if it finds no room: then the read waits to run again.
   * `readBytes`: larger if the read was rejected for its size.
   */
  admits(read: Read, bytes: number, readBytes: number = bytes): boolean {
    // The client is gone, so nobody will read it.
    if (this.#stopped) return true
    this.#release(read.reservedBytes)
    this.#keysSinceResponse = 0
    this.#expected = Math.max(readBytes, Math.floor(this.#expected * 0.9), guessBytes.min)
    const fits = bytes <= smallBytes || this.#fits(bytes)
    if (!fits) {
      read.wasAnswered = true
      this.#wait(read)
    }
    this.next()
    return fits
  }

  /**
   * The node takes no more requests now, so the read waits for others of this client. Returns false if there are
   * none.
   */
  postpone(read: Read): boolean {
    if (this.#stopped || this.#held === read.reservedBytes) return false
    this.#release(read.reservedBytes)
    this.#isRefused = true
    this.#wait(read)
    return true
  }

  /** A large answer was handed to the kernel. */
  left(bytes: number): void {
    if (this.#stopped) return
    this.#release(bytes)
    this.next()
  }

  /** Runs as many waiting reads as there is room for now. */
  readonly next = (): void => {
    // A read that is refused at once answers from within this loop.
    if (this.#later.size === 0 || this.#asking) return
    this.#asking = true
    this.#isRefused = false
    const now = performance.now()
    for (const read of this.#later) {
      const isOverdue = read.due <= now
      if (this.#isRefused || (!isOverdue && !this.#keepRoom(read))) break
      this.#later.delete(read)
      if (isOverdue) this.#ports.overdue(read)
      else this.#ports.ask(read, Math.ceil(read.due - now))
    }
    this.#asking = false
  }

  stop(): void {
    this.#stopped = true
    this.#release(this.#held)
    for (const read of this.#later) this.#ports.overdue(read)
    this.#later.clear()
  }

  #wait(read: Read): void {
    read.hasWaited = true
    this.#later.add(read)
  }

  #keepRoom(read: Read): boolean {
    if (this.#keysSinceResponse >= slowStart.keys) {
      this.#timer ??= setTimeout(this.#onNoResponse, slowStart.waitMs).unref()
      return false
    }
    const bytes = this.#expected
    const waiting = this.#held + this.#ports.buffered()
    if ((waiting > 0 && waiting + bytes > windowBytes) || !this.#take(bytes)) return false
    read.reservedBytes = bytes
    if (this.#ports.hasSlowStart && read.request.type === 'read')
      this.#keysSinceResponse += read.request.keys.length
    return true
  }

  /** Reads that wait for a lock or a leader must not block the others. */
  readonly #onNoResponse = (): void => {
    this.#timer = undefined
    this.#keysSinceResponse = 0
    this.next()
  }

  #fits(bytes: number): boolean {
    // Too much came at once, because the sizes were not known.
    return (this.#held === 0 || this.#held + bytes <= 2 * windowBytes) && this.#take(bytes)
  }

  #take(bytes: number): boolean {
    const { room } = this.#ports
    if (!room.take(bytes)) {
      room.onRelease(this.next)
      return false
    }
    this.#held += bytes
    return true
  }

  #release(bytes: number): void {
    this.#held -= bytes
    this.#ports.room.give(bytes)
  }
}
