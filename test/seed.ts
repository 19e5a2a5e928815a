/** The seed behind the random choices of tests. `pnpm test` prints it and passes it on in `SYNOD_TEST_SEED`. */
// Every test process loads this file, and the package's entry point would load the whole simulator.
import { type Random, seededRandom } from '../runtime/src/simulation/random.ts'

export const fixedSeed = 1

export const testSeed: number = Number(process.env.SYNOD_TEST_SEED || fixedSeed)
if (!Number.isSafeInteger(testSeed) || testSeed < 1)
  throw new Error(`SYNOD_TEST_SEED must be a positive integer, not "${process.env.SYNOD_TEST_SEED}"`)

/** The UTC date as a number: 20270131. */
export function seedOfDate(date: Date): number {
  return Number(date.toISOString().slice(0, 10).replaceAll('-', ''))
}

let stream: Random = seededRandom(testSeed)

/** Starts the stream of the named test, so that it draws the same values whichever tests ran before it. */
export function reseed(name: string): void {
  stream = seededRandom(testSeed).fork(name)
}

/** A seeded replacement for `Math.random`. */
export function random(): number {
  return stream.next()
}
