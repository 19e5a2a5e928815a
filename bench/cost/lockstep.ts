/**
 * Lets the members of a cluster take turns on one virtual clock, so that each run has the same batches and messages.
 * A turn lasts until no thread of the member has work. Between its turns, a member is blocked in a read of a named pipe.
 */
import { subscribe } from 'node:diagnostics_channel'
import { openSync, readSync, writeSync } from 'node:fs'
import type { Socket } from 'node:net'
import { advanceTo, nextTimerMs } from './virtual-clock.ts'

/** The named pipes between the first member and another. */
export type Pipes = Readonly<Record<'requests' | 'responses', string>>

/** What a member reports after its turn. */
type Outcome = readonly [nextTimerMs: number, sentBytes: number]

/** What a member is asked to do: a turn at this time, or else a `mark`. */
const markRequest = -1

const sockets: Socket[] = []
let onIdle: () => void

/** Without real timers, and with no socket that holds it, the event loop ends exactly when no thread has work. */
export function installLockstep(): void {
  for (const channel of ['net.client.socket', 'net.server.socket'])
    subscribe(channel, message => sockets.push((message as { socket: Socket }).socket.unref()))
  process.on('beforeExit', () => setImmediate(onIdle))
}

function takeTurn(atMs: number): Promise<Outcome> {
  advanceTo(atMs)
  return new Promise(resolve => {
    onIdle = () => resolve([nextTimerMs(), sockets.reduce((sum, one) => sum + (one.bytesWritten ?? 0), 0)])
    // The event loop reads the sockets before it runs this.
    setImmediate(() => undefined)
  })
}

/** Takes the turns that the first member grants, until it closes its pipe. */
export async function follow(pipes: Pipes, mark: () => void): Promise<void> {
  const [requests, responses] = [openSync(pipes.requests, 'r'), openSync(pipes.responses, 'w')]
  const [request, response] = [new Float64Array(1), new Float64Array(2)]
  while (readSync(requests, request) > 0) {
    if (request[0] === markRequest) mark()
    else response.set(await takeTurn(request[0] as number))
    writeSync(responses, response)
  }
}

class Seat {
  readonly turn: (atMs: number) => Outcome | Promise<Outcome>
  nextTimerMs = 0
  sentBytes = 0
  hasInput = true

  constructor(turn: Seat['turn']) {
    this.turn = turn
  }
}

/** The first member, which grants the turns. */
export class Lockstep {
  readonly #own = new Seat(takeTurn)
  readonly #others: readonly Seat[]
  readonly #seats: readonly Seat[]
  #nowMs = 0

  constructor(others: readonly Pipes[]) {
    this.#others = others.map(pipes => {
      const [requests, responses] = [openSync(pipes.requests, 'w'), openSync(pipes.responses, 'r')]
      const [request, response] = [new Float64Array(1), new Float64Array(2)]
      return new Seat(atMs => {
        request[0] = atMs
        writeSync(requests, request)
        if (readSync(responses, response) === 0) throw new Error('another member has exited')
        return [response[0] as number, response[1] as number]
      })
    })
    this.#seats = [this.#own, ...this.#others]
  }

  markOthers(): void {
    for (const seat of this.#others) seat.turn(markRequest)
  }

  /** Time passes only while the promise waits for a timer. */
  async settle<Result>(promise: Promise<Result>): Promise<Result> {
    let isSettled = false
    const onSettled = (): boolean => (isSettled = true)
    promise.then(onSettled, onSettled)
    this.#own.hasInput = true
    for (await this.#runUntilQuiet(); !isSettled; await this.#runUntilQuiet())
      this.#nowMs = this.#nextTimerMs()
    return promise
  }

  async pass(durationMs: number): Promise<void> {
    const endMs = this.#nowMs + durationMs
    for (let atMs = this.#nextTimerMs(); atMs <= endMs; atMs = this.#nextTimerMs()) {
      this.#nowMs = atMs
      await this.#runUntilQuiet()
    }
    this.#nowMs = endMs
    advanceTo(endMs)
  }

  #nextTimerMs(): number {
    return this.#seats.reduce((atMs, seat) => Math.min(atMs, seat.nextTimerMs), Number.POSITIVE_INFINITY)
  }

  async #runUntilQuiet(): Promise<void> {
    const isDue = (seat: Seat): boolean => seat.hasInput || seat.nextTimerMs <= this.#nowMs
    while (this.#seats.some(isDue)) {
      for (const seat of this.#seats) {
        if (!isDue(seat)) continue
        const [nextTimerMs, sentBytes] = await seat.turn(this.#nowMs)
        if (sentBytes !== seat.sentBytes) for (const other of this.#seats) other.hasInput = true
        seat.hasInput = false
        seat.nextTimerMs = nextTimerMs
        seat.sentBytes = sentBytes
      }
    }
  }
}
