/** The outcomes that workers have reported to a leader, until an admission has committed them (JB74). */

import type { RecordSettings } from '../../data/idempotency/model/records.ts'
import { copyTree } from '../../data/model/actors/copy.ts'
import { retentionOf } from '../jobs/model/chunk-actor.ts'
import { type ChunkOutcome, onComplete, recordable } from '../jobs/model/chunk-transitions.ts'
import type { Chunk } from '../jobs/model/chunks.ts'

/** Each takes an operation of the admission's transaction. A report has at most this many. */
export const maxOutcomes = 128

interface Report {
  readonly outcomes: readonly ChunkOutcome[]
  /** With the recorded positions of each outcome. A worker gives the other jobs a journal. */
  resolve(recorded: (readonly number[])[]): void
}

/** Those of one queue. */
export class OutcomeReports {
  readonly #all: Report[] = []
  /** How many of them the current admission includes. Undefined until it has asked for them. */
  #begun: number | undefined

  add(outcomes: readonly ChunkOutcome[]): Promise<(readonly number[])[]> {
    return new Promise(resolve => this.#all.push({ outcomes: outcomes.slice(0, maxOutcomes), resolve }))
  }

  get isEmpty(): boolean {
    return this.#all.length === 0
  }

  /** The outcomes for an admission. They stay until it has committed, so its retry gets them again. */
  begin(): ChunkOutcome[] {
    let count = 0
    const begun = this.#all.filter(({ outcomes }) => {
      count += outcomes.length
      return count <= maxOutcomes
    })
    this.#begun = begun.length
    return begun.flatMap(({ outcomes }) => outcomes)
  }

  /** `recorded` corresponds to the result of `begin`, or is empty. An admission that has ended before `begin` rejects all reports. */
  resolve(recorded: readonly ChunkOutcome[]): void {
    const positions = recorded.map(one => one.positions)
    for (const { outcomes, resolve } of this.#all.splice(0, this.#begun ?? this.#all.length))
      resolve(positions.splice(0, outcomes.length))
    this.#begun = undefined
  }

  rejectAll(): void {
    this.#begun = undefined
    this.resolve([])
  }
}

/** For each outcome: the part that its chunk can record after the earlier ones. The commit checks them again. */
export function recordableParts(
  outcomes: readonly ChunkOutcome[],
  read: (chunkKey: string) => Chunk | undefined,
  wallMs: number,
  settings: RecordSettings,
): ChunkOutcome[] {
  const chunks = new Map<string, Chunk | undefined>()
  return outcomes.map(outcome => {
    const { chunkKey } = outcome
    if (!chunks.has(chunkKey)) chunks.set(chunkKey, copyTree(read(chunkKey)))
    const chunk = chunks.get(chunkKey)
    if (chunk === undefined) return { ...outcome, positions: [] }
    const part = recordable(chunk, outcome, wallMs, retentionOf(chunk, settings))
    if (part.positions.length > 0) onComplete(chunk, part, wallMs)
    return part
  })
}
