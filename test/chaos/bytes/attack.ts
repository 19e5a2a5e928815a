/**
 * Sends damaged frames over links of one kind, each followed by a question. An answer shows that the link survived the
 * frame; a close frame shows the code with which it did not. One of the two must arrive.
 */
import type { Random } from '@synod/runtime/simulation'
import { type Mutant, mutate } from './mutate.ts'
import type { Closed } from './raw-socket.ts'
import type { Tally } from './tally.ts'

/** An open link to write to. */
export interface Target {
  send(...messages: readonly Uint8Array[]): void
  readonly closed: Promise<Closed>
  destroy(): void
}
export interface Endpoint {
  readonly documented: ReadonlyMap<number, string>
  /** The number of frames in flight. If a frame ends the link, those after it are sent again on the next link. */
  readonly burst: number
  /** `answered` is called with the number of each answered question. */
  open(answered: (number: number) => void): Promise<Target>
  question(number: number): Uint8Array
}

const answerWithinMs = 60_000

export async function attack(
  endpoint: Endpoint,
  recorded: readonly Uint8Array[],
  frames: number,
  random: Random,
  tally: Tally,
): Promise<void> {
  let left: Mutant[] = []
  let drawn = 0
  while (drawn < frames || left.length > 0) {
    const round = new Round(left.length)
    const target = await within(
      endpoint.open(number => round.onAnswer(number)),
      'a link',
    )
    for (;;) {
      while (left.length < endpoint.burst && drawn < frames) {
        left.push(mutate(random, recorded))
        drawn++
      }
      if (left.length === 0) break
      round.begin(left.length)
      target.send(...left.flatMap(({ bytes }, at) => [bytes, endpoint.question(at)]))
      const closed = await within(Promise.race([round.done, target.closed]), 'an answer or a close code')
      const survived = round.answered
      for (const { damage } of left.slice(0, survived + (closed === undefined ? 0 : 1))) tally.frame(damage)
      tally.survived += survived
      left = left.slice(survived + (closed === undefined ? 0 : 1))
      if (closed === undefined) continue
      tally.closed(closed, endpoint.documented)
      break
    }
    target.destroy()
  }
}

/** The questions of one burst, which are answered in order. The link was open up to the last answer. */
class Round {
  answered = 0
  done: Promise<undefined> = Promise.resolve(undefined)
  #count: number
  #finish: (value: undefined) => void = () => undefined
  readonly #seen = new Set<number>()

  constructor(count: number) {
    this.#count = count
  }

  begin(count: number): void {
    this.#count = count
    this.answered = 0
    this.#seen.clear()
    this.done = new Promise(resolve => {
      this.#finish = resolve
    })
  }

  onAnswer(number: number): void {
    this.#seen.add(number)
    while (this.#seen.has(this.answered)) this.answered++
    if (this.answered === this.#count) this.#finish(undefined)
  }
}

export async function within<T>(promise: Promise<T>, what: string): Promise<T> {
  let timer: NodeJS.Timeout | undefined
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error(`not within ${answerWithinMs} ms: ${what}`)), answerWithinMs)
  })
  try {
    return await Promise.race([promise, late])
  } finally {
    clearTimeout(timer)
  }
}
