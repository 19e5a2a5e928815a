/** The crash points of a simulated node, and the other causes of its exit. */
import { NodeGivenUp } from '../kernel/lifecycle.ts'
import { DamagedRow } from '../storage/corruption.ts'
import { CommitFailed } from '../storage/memory.ts'
import { SimulatedIoError } from './state-disk.ts'

/** In a turn that writes. Messages that depend on none of its rows are sent before all three points. */
export const crashPoints = ['beforeCommit', 'afterCommit', 'whileReleasing'] as const
export type CrashPoint = (typeof crashPoints)[number]

/** How the node crashes in its next turn with writes. */
export type PlannedCrash = CrashPoint | 'failedCommit'

const descriptions: Readonly<Record<CrashPoint, string>> = {
  beforeCommit: 'before its commit',
  afterCommit: 'after its commit',
  whileReleasing: 'while its messages left',
}

/** The error that a planned crash throws through the kernel. */
export class SimulatedCrash extends Error {
  override readonly name = 'SimulatedCrash'
  readonly at: CrashPoint

  constructor(at: CrashPoint) {
    super(`killed by a fault ${descriptions[at]}`)
    this.at = at
  }
}

/** The name of the cause's counter, or undefined for an error that no fault explains. */
export function crashCause(error: unknown, diskFull: boolean): string | undefined {
  if (error instanceof SimulatedCrash) return `crash ${error.at}`
  if (error instanceof DamagedRow) return 'damage found'
  if (error instanceof SimulatedIoError) return 'I/O error'
  if (error instanceof CommitFailed) return diskFull ? 'disk full' : 'commit failed'
  if (error instanceof NodeGivenUp) return 'given up'
  return undefined
}
