/** The outcomes that workers have reported to a leader, until an admission has committed them (JB74). */
import type { ChunkOutcome } from '../model/jobs/chunk-transitions.ts'

/** Each takes an operation of the admission's transaction. A report has at most this many. */
export const maxOutcomes = 128

interface Report {
  readonly outcomes: readonly ChunkOutcome[]
  /** With the recorded positions of each outcome. A worker gives the other jobs a journal. */
  resolve(recorded: (readonly number[])[]): void
}

interface Reports {
  readonly all: Report[]
  /** How many of them the current admission includes. */
  begun: number
}

export class OutcomeReports {
  readonly #byQueue = new Map<string, Reports>()

  add(queue: string, outcomes: readonly ChunkOutcome[]): Promise<(readonly number[])[]> {
    const reports = this.#byQueue.get(queue) ?? { all: [], begun: 0 }
    this.#byQueue.set(queue, reports)
    return new Promise(resolve => reports.all.push({ outcomes: outcomes.slice(0, maxOutcomes), resolve }))
  }

  has(queue: string): boolean {
    return this.#byQueue.has(queue)
  }

  /** The outcomes for an admission. They stay until it has committed, so its retry gets them again. */
  begin(queue: string): ChunkOutcome[] {
    const reports = this.#byQueue.get(queue)
    if (reports === undefined) return []
    let count = 0
    const begun = reports.all.filter(({ outcomes }) => {
      count += outcomes.length
      return count <= maxOutcomes
    })
    reports.begun = begun.length
    return begun.flatMap(({ outcomes }) => outcomes)
  }

  /** `recorded` corresponds to the result of `begin`, or is empty if the admission has recorded nothing. */
  resolve(queue: string, recorded: readonly ChunkOutcome[]): void {
    const reports = this.#byQueue.get(queue)
    if (reports === undefined) return
    const positions = recorded.map(one => one.positions)
    for (const { outcomes, resolve } of reports.all.splice(0, reports.begun))
      resolve(positions.splice(0, outcomes.length))
    reports.begun = 0
    if (reports.all.length === 0) this.#byQueue.delete(queue)
  }

  rejectAll(queue: string): void {
    for (const { resolve } of this.#byQueue.get(queue)?.all ?? []) resolve([])
    this.#byQueue.delete(queue)
  }
}
