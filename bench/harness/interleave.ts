/** Interleaves runs of the same load: on several systems, or with and without a feature to measure its overhead. */
import type { Figure, Measured } from '../figures/figure.ts'
import { meanOf } from '../figures/mean.ts'

const rounds = 20
export const maxRoundSeconds = 2
/** For each side. */
const warmUp = { seconds: 4, runSeconds: 2 }
/** The minimum target for the throughput ratio. */
const floor = { ratio: 0.95 }

export interface Load {
  run(seconds: number): Promise<Measured>
  stop(): Promise<void>
}

export interface Interleaving {
  readonly what: string
  readonly load: Load
  /** For each side. */
  readonly seconds: number
  /** The name of the baseline. */
  readonly off: string
  /** For each side, if it has its own processes. */
  readonly warmUpSeconds?: number
  /** Turns the feature on or off. */
  turn(on: boolean): Promise<void>
}

/** The total duration of the load. */
export function secondsOf({ seconds }: Pick<Interleaving, 'seconds'>): number {
  return 2 * (warmUp.seconds + seconds)
}

export async function interleave(options: Interleaving): Promise<Figure> {
  const { what, load, seconds, off, turn, warmUpSeconds = warmUp.seconds } = options
  const runs: Record<'on' | 'off', Measured[]> = { on: [], off: [] }
  try {
    for (let step = 0; step < (2 * warmUpSeconds) / warmUp.runSeconds; step++) {
      await turn(step % 2 === 1)
      await load.run(warmUp.runSeconds)
    }
    for (let round = 0; round < rounds; round++) {
      // The order alternates, so that neither side always benefits from running second.
      for (const side of round % 2 === 0 ? (['on', 'off'] as const) : (['off', 'on'] as const)) {
        await turn(side === 'on')
        runs[side].push(await load.run(seconds / rounds))
      }
    }
  } finally {
    await load.stop()
  }
  const cpuRatio = medianRatio(runs.on, runs.off)
  return { what, ours: meanOf(runs.on), peer: { name: off, ...meanOf(runs.off) }, floor, cpuRatio }
}

/** Each round compares two adjacent runs. The median excludes rounds that other programs disturbed. */
function medianRatio(ours: readonly Measured[], theirs: readonly Measured[]): number | undefined {
  const ratios = ours.flatMap(({ serverCpuUs }, round) => {
    const other = theirs[round]?.serverCpuUs
    return serverCpuUs === undefined || other === undefined ? [] : [serverCpuUs / other]
  })
  return ratios.toSorted((a, b) => a - b)[ratios.length >> 1]
}

/** Each side runs for `seconds` in total. The first side rotates, so that none always has the same position. */
export async function interleaveRounds<Side>(
  sides: Side[],
  seconds: number,
  run: (side: Side, seconds: number) => Promise<void>,
): Promise<Side[]> {
  const count = Math.ceil(seconds / maxRoundSeconds)
  for (let round = 0; round < count; round++) {
    const first = round % sides.length
    for (const side of [...sides.slice(first), ...sides.slice(0, first)]) await run(side, seconds / count)
  }
  return sides
}
