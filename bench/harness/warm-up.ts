/** Warms up the sides of a benchmark until their rates are steady. A rate can double while V8 compiles and caches fill. */
import { interleaveRounds, maxRoundSeconds } from './interleave.ts'

/** For each side. */
export const maxWarmUpSeconds = 40
/** Rounds are compared in pairs, because a checkpoint or a garbage collection can slow a single one. */
const windowRounds = 2
const tolerance = 0.05

/** Whether the mean of the last two rates is within 5% of the mean of the two before. */
export function isSteady(rates: readonly number[]): boolean {
  if (rates.length < 2 * windowRounds) return false
  const sum = (window: readonly number[]): number => window.reduce((total, rate) => total + rate, 0)
  const earlier = sum(rates.slice(-2 * windowRounds, -windowRounds))
  return Math.abs(sum(rates.slice(-windowRounds)) - earlier) < tolerance * earlier
}

/**
 * Runs interleaved rounds until each side has been steady once, and resolves to the sides that reached the time limit
 * instead. A steady side keeps running, because V8 discards the compiled code of an idle process.
 *
 * `round` resolves to its rate. With `fixedSeconds`, each side runs for that long, and no rate is checked.
 */
export async function warmUp<Side>(
  sides: readonly Side[],
  fixedSeconds: number | undefined,
  round: (side: Side, seconds: number) => Promise<number>,
): Promise<ReadonlySet<Side>> {
  if (fixedSeconds !== undefined) {
    await interleaveRounds(
      [...sides],
      fixedSeconds,
      async (side, seconds) => void (await round(side, seconds)),
    )
    return new Set()
  }
  const histories = sides.map(side => ({ side, rates: [] as number[] }))
  const unsteady = new Set(sides)
  for (let seconds = 0; seconds < maxWarmUpSeconds && unsteady.size > 0; seconds += maxRoundSeconds) {
    for (const { side, rates } of histories) {
      rates.push(await round(side, maxRoundSeconds))
      if (isSteady(rates)) unsteady.delete(side)
    }
  }
  return unsteady
}
