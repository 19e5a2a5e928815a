import type { Answer } from '@synod/runtime/host'
import { address, nodeId } from '@synod/runtime/protocol'
import { describe, expect, test } from 'vitest'
import { nodeWhere, testEdge } from '../gateway.fixture.ts'
import { Admission, admitting } from './admission.ts'

const waitMs = 1_000
const few = 100
const crowd = 5_000

/**
 * A server that answers a given number of requests per second, in order, and asks the admission about each new one.
 */
class Server {
  now = 0
  readonly admission = new Admission({ waitMs, few, crowd }, () => this.now)
  readonly queue: { readonly ticket: NonNullable<ReturnType<Admission['enter']>>; readonly at: number }[] = []
  refused = 0
  /** How long each answered request waited, by the millisecond of its answer. */
  waits: number[] = []
  #credit = 0

  arrive(count: number): void {
    for (let at = 0; at < count; at++) {
      const ticket = this.admission.enter()
      if (ticket === undefined) this.refused++
      else this.queue.push({ ticket, at: this.now })
    }
  }

  /** Lets a millisecond pass. */
  tick(arrivals: number, answersPerMs: number): void {
    this.now++
    this.arrive(arrivals)
    this.#credit = Math.min(this.#credit + answersPerMs, this.queue.length)
    for (; this.#credit >= 1; this.#credit--) {
      const next = this.queue.shift()
      if (next === undefined) break
      this.waits.push(this.now - next.at)
      this.admission.leave(next.ticket, true)
    }
  }

  run(ms: number, arrivalsPerMs: number, answersPerMs: number): { answered: number; longest: number } {
    this.waits = []
    let due = 0
    for (let at = 0; at < ms; at++) {
      due += arrivalsPerMs
      this.tick(Math.floor(due), answersPerMs)
      due -= Math.floor(due)
    }
    return {
      answered: this.waits.length,
      longest: this.waits.reduce((most, wait) => Math.max(most, wait), 0),
    }
  }
}

/**
 * A server that handles a fixed number of requests at once, each of which takes a fixed time: a disk, a lock, another
 * group.
 */
class Slots {
  readonly #tookMs: number
  readonly #slots: number
  #now = 0
  readonly #admission = new Admission({ waitMs, few, crowd }, () => this.#now)
  readonly #waiting: NonNullable<ReturnType<Admission['enter']>>[] = []
  readonly #busy: { readonly ticket: NonNullable<ReturnType<Admission['enter']>>; readonly due: number }[] =
    []

  constructor(tookMs: number, slots: number) {
    this.#tookMs = tookMs
    this.#slots = slots
  }

  run(ms: number, arrivalsPerMs: number): { answered: number; refused: number } {
    const count = { answered: 0, refused: 0 }
    let due = 0
    for (const end = this.#now + ms; this.#now < end; ) {
      this.#now++
      for (due += arrivalsPerMs; due >= 1; due--) {
        const ticket = this.#admission.enter()
        if (ticket === undefined) count.refused++
        else this.#waiting.push(ticket)
      }
      count.answered += this.#serve()
    }
    return count
  }

  #serve(): number {
    let answered = 0
    for (let [next] = this.#busy; next !== undefined && next.due <= this.#now; [next] = this.#busy) {
      this.#admission.leave(next.ticket, true)
      this.#busy.shift()
      answered++
    }
    while (this.#busy.length < this.#slots) {
      const ticket = this.#waiting.shift()
      if (ticket === undefined) break
      this.#busy.push({ ticket, due: this.#now + this.#tookMs })
    }
    return answered
  }
}

describe('requests that a node can answer in time are admitted', () => {
  test("below the node's capacity, nobody is refused, at any rate", () => {
    for (const rate of [0.01, 0.5, 3, 20]) {
      const server = new Server()
      server.run(20_000, rate * 0.95, rate)
      expect(server.refused).toBe(0)
    }
  })

  test('a crowd after calm is admitted, because its speed is not known yet', () => {
    const server = new Server()
    server.run(10_000, 0.05, 10)
    server.tick(5_000, 10)
    expect(server.refused).toBe(0)
  })

  test('so is a larger one soon after a crowd that was answered in time', () => {
    const server = new Server()
    for (const size of [200, 1_000, 5_000]) {
      server.tick(size, 10)
      server.run(2_000, 0, 10)
    }
    expect(server.refused).toBe(0)
  })

  test('but not after one that had to wait for longer', () => {
    const server = new Server()
    server.tick(1_500, 1)
    server.run(2_000, 0, 1)
    server.tick(5_000, 1)
    expect(server.queue.length).toBeLessThanOrEqual(1_000)
  })

  test('clients that send again only after an answer are never refused', () => {
    const server = new Server()
    server.tick(2_000, 5)
    for (let at = 0; at < 30_000; at++) {
      const before = server.waits.length
      server.tick(0, 5)
      server.arrive(server.waits.length - before)
    }
    expect(server.refused).toBe(0)
  })

  test.each([0, 250, 500, 750])(
    'a burst that starts %i ms into a second is limited by its actual rate',
    offsetMs => {
      const rejectedAt = (answersPerMs: number) => {
        const server = new Server()
        server.now = offsetMs
        for (let at = 0; at < 3_000; at++) server.tick(512 - server.queue.length, answersPerMs)
        return server.refused
      }
      // 512 callers wait 853 ms at the first rate, and 1,280 ms at the second.
      expect(rejectedAt(0.6)).toBe(0)
      expect(rejectedAt(0.4)).toBeGreaterThan(0)
    },
  )

  test('a hundred simultaneous requests are no crowd, unless they would wait four times as long', () => {
    for (const answersPerMs of [0.04, 0.1, 1]) {
      const server = new Server()
      server.run(10_000, 0.9 * answersPerMs, answersPerMs)
      server.run(few, 1, answersPerMs)
      for (let at = 0; at < 20_000; at++) {
        const before = server.waits.length
        server.tick(0, answersPerMs)
        server.arrive(server.waits.length - before)
      }
      expect(server.refused).toBe(0)
    }
  })

  test.each([0, 0.005, 0.02])(
    'nor if the node begins slowly, with %d answers a millisecond: it is cold, or its disk stalls',
    atFirst => {
      const server = new Server()
      const keepOpen = (open: number, ms: number, answersPerMs: number) => {
        for (let at = 0; at < ms; at++) server.tick(Math.min(1, open - server.queue.length), answersPerMs)
      }
      keepOpen(few / 2, 1_500, atFirst)
      keepOpen(few, 2_000, atFirst)
      keepOpen(few, 20_000, 1)
      expect(server.refused).toBe(0)
    },
  )

  test('a node that stays slow refuses them after four times the wait', () => {
    const server = new Server()
    server.tick(few / 2, 0)
    server.run(4 * waitMs, 0, 0)
    server.tick(10, 0)
    expect(server.refused).toBe(10)
  })

  test('while nothing is answered, a few may wait; once something is, more may', () => {
    const server = new Server()
    server.run(60_000, 1, 0)
    const waiting = server.queue.length
    expect(waiting).toBeLessThanOrEqual(crowd)
    server.run(10_000, 1, 1.2)
    const before = server.refused
    server.run(10_000, 1, 1.2)
    expect(server.refused).toBe(before)
  })
})

describe("beyond the node's capacity", () => {
  test.each([
    [1.5, waitMs],
    [5, waitMs / 4],
    [20, waitMs / 4],
  ])(
    'at %d times its capacity, it answers as many as ever, and admitted requests wait at most %i ms',
    (times, atMost) => {
      const server = new Server()
      server.run(10_000, 1.5, 2)
      server.run(10_000, 2 * times, 2)
      const { answered, longest } = server.run(60_000, 2 * times, 2)
      expect(answered).toBeGreaterThan(0.99 * 60_000 * 2)
      expect(longest).toBeLessThan(1.2 * atMost)
      expect(longest).toBeGreaterThan(0.8 * atMost)
      expect(server.refused).toBeGreaterThan(60_000 * 2 * (times - 1.1))
    },
  )

  test.each([200, 300, 400, 700])(
    'requests that take %i ms by themselves, 2,000 a second, soon reach the full rate',
    tookMs => {
      const server = new Slots(tookMs, 2 * tookMs)
      server.run(20_000, 1.5)
      server.run(20_000, 6)
      const flooded = server.run(20_000, 6)
      expect(flooded.answered).toBeGreaterThan(0.8 * 2 * 20_000)
      server.run(10_000, 1.5)
      expect(server.run(20_000, 1.5)).toMatchObject({ refused: 0 })
    },
  )

  test('soon after a flood, everybody is answered at once again', () => {
    const server = new Server()
    server.run(60_000, 10, 2)
    server.run(5_000, 1.5, 2)
    const before = server.refused
    expect(server.run(10_000, 1.5, 2).longest).toBeLessThan(10)
    expect(server.refused).toBe(before)
  })

  test('it adapts when the node becomes slower', () => {
    const server = new Server()
    server.run(10_000, 10, 5)
    server.run(20_000, 10, 0.5)
    expect(server.run(20_000, 10, 0.5).longest).toBeLessThan(1.2 * waitMs)
  })

  test("a leader's absence of three seconds costs only the requests that would have waited", () => {
    const server = new Server()
    server.run(10_000, 1.9, 2)
    server.run(3_000, 1.9, 0)
    expect(server.queue.length).toBeLessThanOrEqual(2 * 2_000)
    server.run(5_000, 1.9, 2)
    const before = server.refused
    server.run(10_000, 1.9, 2)
    expect(server.refused).toBe(before)
  })
})

describe('during a failover', () => {
  test('an outage of any length leaves the limit as it was', () => {
    const server = new Server()
    server.run(10_000, 0.5, 2)
    const limit = server.admission.limit()
    server.run(20_000, 0.5, 0)
    expect(server.admission.limit()).toBe(limit)
  })

  test('so does a pause of the process, but not an idle period', () => {
    const limitAfterGap = (open: number) => {
      const server = new Server()
      server.run(10_000, 0.5, 2)
      server.arrive(open)
      server.now += 20_000
      server.arrive(1)
      return server.admission.limit()
    }
    expect([limitAfterGap(1), limitAfterGap(0)]).toEqual([500, 16])
  })

  test.each([
    ['routes', { type: 'routes' }],
    ['transact', { type: 'transacted', outcome: { status: 'unknown' } }],
    ['read', { type: 'read', status: 'unavailable' }],
  ])('a response to %s with %j does not end an outage', async (type, result) => {
    const server = new Server()
    server.run(10_000, 0.5, 2)
    server.arrive(1)
    const responding = nodeWhere(() => Promise.resolve({ outcome: 'answered', result }))
    const node = admitting(responding, server.admission, { edge: testEdge() })
    for (let second = 0; second < 10; second++) {
      server.now += 1_000
      await node.ask(address(nodeId('n1'), 'session', 'main'), { type }, 10)
    }
    expect(server.admission.limit()).toBe(500)
  })

  test('a node admits the open requests of clients after each of several elections', () => {
    const server = new Server()
    for (let election = 0; election < 3; election++) {
      server.admission.onLeaderChange()
      server.tick(300 * 3 ** election, 0)
      server.run(900, 0, 0)
      server.run(2_000, 0, 2)
    }
    expect(server.refused).toBe(0)
  })

  test('an election does not admit a flood', () => {
    const server = new Server()
    server.run(20_000, 10, 1)
    server.admission.onLeaderChange()
    expect(server.run(5_000, 10, 1).longest).toBeLessThan(waitMs)
  })
})

test('a request that is blocked by something else keeps nobody out', () => {
  const server = new Server()
  const stuck = Array.from({ length: 150 }, () => server.admission.enter())
  server.run(3_000, 1, 2)
  expect(server.admission.waiting).toBeLessThan(few)
  const before = server.refused
  server.run(20_000, 1, 2)
  expect(server.refused).toBe(before)
  for (const ticket of stuck) if (ticket !== undefined) server.admission.leave(ticket, false)
  expect(server.admission.waiting).toBe(server.queue.length)
})

test('a request refused at the door reaches no actor, and is reported as overloaded', async () => {
  let now = 0
  let asked = 0
  const answers: ((answer: Answer) => void)[] = []
  const admission = new Admission({ waitMs, few: 2, crowd: 17 }, () => now)
  const node = admitting(
    nodeWhere(() => {
      asked++
      return new Promise(resolve => answers.push(resolve))
    }),
    admission,
    { edge: testEdge() },
  )
  const ask = () => node.ask(address(nodeId('n1'), 'session', 'main'), {}, 10)
  const first = Array.from({ length: 17 }, ask)
  now = 1_500
  expect(await ask()).toEqual({ outcome: 'refused', reason: 'overloaded' })
  expect([asked, admission.waiting, admission.refused]).toEqual([17, 17, 1])
  for (const answer of answers) answer({ outcome: 'answered', result: 'done' })
  expect(await Promise.all(first)).toHaveLength(17)
  expect(admission.waiting).toBe(0)
})

test('it knows which requests have waited for more than a second, also those that are stuck', () => {
  const server = new Server()
  server.run(2_000, 1, 1)
  const waiting = server.admission.enter()
  server.now += 900
  expect(server.admission.late()).toBe(0)
  server.now += 200
  expect(server.admission.late()).toBe(1)
  // Others overtake it.
  server.run(4_000, 1, 1)
  expect(server.admission.late()).toBe(1)
  if (waiting !== undefined) server.admission.leave(waiting, false)
  expect(server.admission.late()).toBe(0)
})
