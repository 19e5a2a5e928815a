/** The ways in which a simulated node ends: at a point of a turn, by its disk, or between two turns. */
import { NodeGivenUp } from '../kernel/lifecycle.ts'
import { DamagedRow } from '../storage/corruption.ts'
import { CommitFailed } from '../storage/memory.ts'
import { SimulatedIoError } from './state-disk.ts'

/**
 * Points of a turn that writes: nothing is durable yet; everything is durable but nothing sent; some of its messages
 * are sent. Messages that rest on no row of the turn leave before all three.
 */
export const crashPoints = ['beforeCommit', 'afterCommit', 'whileReleasing'] as const
export type CrashPoint = (typeof crashPoints)[number]

/** How the next turn with writes ends the node. */
export type PlannedEnd = CrashPoint | 'failedCommit'

const moments: Readonly<Record<CrashPoint, string>> = {
  beforeCommit: 'before its commit',
  afterCommit: 'after its commit',
  whileReleasing: 'while its messages left',
}

/** The error that a planned crash throws through the kernel. */
export class SimulatedCrash extends Error {
  override readonly name = 'SimulatedCrash'
  readonly at: CrashPoint

  constructor(at: CrashPoint) {
    super(`killed by a fault ${moments[at]}`)
    this.at = at
  }
}

/** The name to count the end under, or undefined for an error that no fault explains. */
export function endNamed(error: unknown, diskFull: boolean): string | undefined {
  if (error instanceof SimulatedCrash) return `crash ${error.at}`
  if (error instanceof DamagedRow) return 'damage found'
  if (error instanceof SimulatedIoError) return 'I/O error'
  if (error instanceof CommitFailed) return diskFull ? 'disk full' : 'commit failed'
  if (error instanceof NodeGivenUp) return 'given up'
  return undefined
}
