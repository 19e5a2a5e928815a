/** The cost of something that can be switched on and off: the same load on the same cluster, with and without it in turns. */
import type { Figure, Measured } from '../figures/figure.ts'
import { meanOf } from '../put.ts'

const rounds = 20
/** For each side, in turns. */
const warmUp = { seconds: 4, turnSeconds: 2 }
/** No more than this part of a rate may be lost. */
const floor = { ratio: 0.95 }

export interface Load {
  run(seconds: number): Promise<Measured>
  stop(): Promise<void>
}

export interface Turns {
  readonly what: string
  readonly load: Load
  /** For each side. */
  readonly seconds: number
  /** What the other side is called. */
  readonly off: string
  /** For each side, if it has its own processes. */
  readonly warmUpSeconds?: number
  turn(on: boolean): Promise<void>
}

/** How long the load runs in all. */
export function secondsOf({ seconds }: Pick<Turns, 'seconds'>): number {
  return 2 * (warmUp.seconds + seconds)
}

export async function inTurns(given: Turns): Promise<Figure> {
  const { what, load, seconds, off, turn, warmUpSeconds = warmUp.seconds } = given
  const turns: Record<'on' | 'off', Measured[]> = { on: [], off: [] }
  try {
    for (let step = 0; step < (2 * warmUpSeconds) / warmUp.turnSeconds; step++) {
      await turn(step % 2 === 1)
      await load.run(warmUp.turnSeconds)
    }
    for (let round = 0; round < rounds; round++) {
      // The order changes, so that neither side always profits from being second.
      for (const side of round % 2 === 0 ? (['on', 'off'] as const) : (['off', 'on'] as const)) {
        await turn(side === 'on')
        turns[side].push(await load.run(seconds / rounds))
      }
    }
  } finally {
    await load.stop()
  }
  const cpuRatio = medianRatio(turns.on, turns.off)
  return { what, ours: meanOf(turns.on), peer: { name: off, ...meanOf(turns.off) }, floor, cpuRatio }
}

/** Each round compares two neighbouring turns, and the median leaves out those that other programs disturbed. */
function medianRatio(ours: readonly Measured[], theirs: readonly Measured[]): number | undefined {
  const ratios = ours.flatMap(({ serverCpuUs }, round) => {
    const other = theirs[round]?.serverCpuUs
    return serverCpuUs === undefined || other === undefined ? [] : [serverCpuUs / other]
  })
  return ratios.toSorted((a, b) => a - b)[ratios.length >> 1]
}
